/**
 * Which web pages may reach the console.
 *
 * A browser lets any site open a WebSocket to any address, so `Origin` must be checked. That is not enough: a site can
 * point its own name at this server (DNS rebinding), and then `Origin` equals `Host`. So `Host` must be no name that a
 * stranger controls.
 */
import { isIP } from 'node:net';
import { isLoopback } from '../clients/is-local.js';

/** The `Host` header as a URL; null unless it is a host with an optional port. */
export function readHost(header: string | undefined, isSecure: boolean): URL | null {
  if (header === undefined || !/^[\w.:[\]-]+$/.test(header)) return null;
  return urlOf(`${isSecure ? 'https' : 'http'}://${header}`);
}

function urlOf(text: string): URL | null {
  return URL.canParse(text) ? new URL(text) : null;
}

const addressIn = ({ hostname }: URL) => hostname.replace(/^\[|\]$/g, '');

/** The words of `http-origins` as URLs. `:8081` stands for that port of `host`. */
export function listedOrigins(words: readonly string[], host: URL): URL[] {
  const whole = (word: string) =>
    word.startsWith(':') ? `${host.protocol}//${host.hostname}${word}` : word;
  return words.flatMap((word) => urlOf(whole(word)) ?? []);
}

export function isKnownHost(host: URL, words: readonly string[]): boolean {
  if (host.hostname === 'localhost' || isIP(addressIn(host)) !== 0) return true;
  return words.some((word) => urlOf(word)?.hostname === host.hostname);
}

/** The `Origin` header as a URL, if it is that of this port or is listed; otherwise null. */
export function knownOrigin(header = '', host: URL, words: readonly string[]): URL | null {
  const known = [host, ...listedOrigins(words, host)];
  return known.find(({ origin }) => origin === header) ?? null;
}

/** Whether a browser can only mean its own machine by this URL. */
export function isLocalUrl(url: URL): boolean {
  const address = addressIn(url);
  return address === 'localhost' || (isIP(address) !== 0 && isLoopback(address));
}
