/** Checks of values. Each returns the error message for an invalid value; undefined for a valid one. */

import { isIP, isIPv4, isIPv6 } from 'node:net';
import { MAX_RETAINED_BYTES } from '../../../datatypes/heap.js';

const TITLE_VARIABLES = [
  'title',
  'listen-addr',
  'server-mode',
  'port',
  'tls-port',
  'unixsocket',
  'config-file',
];

export const BAD_TITLE_TEMPLATE = 'template format is invalid or contains unknown variables';

/** Replaces the variables of a title template, such as `{title}`, and removes blanks at the end. */
export function fillTitle(template: string, variable: (name: string) => string): string {
  const filled = template.replace(/\{([^{}]*)\}/g, (whole, name) =>
    TITLE_VARIABLES.includes(name) ? variable(name) : whole,
  );
  return filled.replace(/(?<! ) +$/, '');
}

/** A template needs more than `{title}`, so that the process title is never empty. */
export function titleTemplate(template: string): string | undefined {
  const rest = fillTitle(template, (name) => (name === 'title' ? '' : 'x'));
  return rest !== '' && !rest.includes('{') ? undefined : BAD_TITLE_TEMPLATE;
}

/** Makes a check for a file name without folders. @param parameter - Its name, for the message. */
export function fileName(parameter: string, kind = 'filename') {
  return (name: string): string | undefined => {
    if (name === '') return `${parameter} can't be empty`;
    if (name.includes('\0')) return `${parameter} can't contain a NUL byte`;
    if (/[/\\]/.test(name)) return `${parameter} can't be a path, just a ${kind}`;
    return undefined;
  };
}

export function ipv4(address: string): string | undefined {
  return address === '' || isIPv4(address) ? undefined : 'Invalid IPv4 address';
}

export function ipv6(address: string): string | undefined {
  return address === '' || isIPv6(address) ? undefined : 'Invalid IPv6 address';
}

export function hostName(name: string): string | undefined {
  if (name.length >= 256) return 'Hostnames must be less than 256 characters';
  if (/^[a-zA-Z0-9.-]*$/.test(name)) return undefined;
  return 'Hostnames may only contain alphanumeric characters, hyphens or dots';
}

/** Characters that would break a node's line in CLUSTER NODES. */
const NOT_IN_NODE_LINE = /[^-./0-9:A-Z_`a-z\x80-\xff]/;

export function nodeName(name: string): string | undefined {
  return NOT_IN_NODE_LINE.test(name)
    ? 'Announced human node name contained invalid character'
    : undefined;
}

/** The longest text for an address in packets. */
const MAX_ADDRESS = 45;

export function announcedAddress(address: string): string | undefined {
  if (address.length > MAX_ADDRESS) return 'cluster-announce-ip is too long';
  return NOT_IN_NODE_LINE.test(address)
    ? 'cluster-announce-ip contains invalid character'
    : undefined;
}

export function ipOrHostname(address: string): string | undefined {
  if (isIP(address) !== 0 || /^[-.0-9A-Za-z]*$/.test(address)) return undefined;
  return announcedAddress(address) ?? 'cluster-announce-ip is not a valid IP address or hostname';
}

/** Node cannot list the locales of the C library, so this accepts those that ICU knows. */
export function localeName(name: string): string | undefined {
  const language = /^([a-z]{2,3}_[A-Z]{2})(?:\.[A-Za-z0-9-]+)?(?:@[a-z]+)?$/.exec(name)?.[1];
  if (['', 'C', 'POSIX', 'C.UTF-8', 'C.utf8'].includes(name)) return undefined;
  if (language && Intl.Collator.supportedLocalesOf(language.replace('_', '-')).length) {
    return undefined;
  }
  return 'Invalid locale name';
}

/** The heap that an empty database takes. All of them are created at startup. */
const DATABASE_BYTES = 2300;

export function databaseCount(count: number): string | undefined {
  const most = Math.floor(MAX_RETAINED_BYTES / DATABASE_BYTES);
  return count <= most ? undefined : `the JavaScript heap has room for ${most} databases at most`;
}
