/** Parameters that Valkey 9.2 has added. */

import { isIP } from 'node:net';
import {
  INT_MAX,
  InvalidSetting,
  type Parameter,
  since,
  UINT_MAX,
  withoutEffect,
} from './parameter.js';
import { bool, integer, memoryOrPercent, oneOf } from './types.js';

function isSubnet(word: string): boolean {
  const [, address = '', bits = '0'] = /^([^/]+)(?:\/(\d+))?$/.exec(word) ?? [];
  const family = isIP(address);
  return family !== 0 && Number(bits) <= (family === 4 ? 32 : 128);
}

/** Addresses, or networks in CIDR notation, with commas or blanks between them. */
const SUBNETS: Parameter<string> = {
  facts: { type: 'string' },
  default: '',
  manyWords: true,
  read(words) {
    const text = words.join(' ').replace(/ +/g, ' ').trim();
    if (!text.split(/[, ]/).every((word) => word === '' || isSubnet(word))) {
      throw new InvalidSetting('Invalid IP address or CIDR subnet in priority-subnets');
    }
    return { value: text, text };
  },
  lines: ({ text }) => (text === '' ? [] : [text]),
};

export const newer = since('9.2.0', {
  'maxclients-reserved': integer(0, UINT_MAX, 0),
  'maxmemory-scripts': memoryOrPercent(0),
  'priority-subnets': SUBNETS,
  ...withoutEffect({
    'forkless-infrastructure-enabled': bool(false, { immutable: true }),
    'forkless-policy': oneOf(['require-fork', 'prefer-forkless'], 'require-fork'),
    'priority-preemptive-poll-interval-us': integer(0, INT_MAX, 2000),
    'repl-compression': oneOf(['no', 'yes', 'lz4', 'zstd'], 'no'),
    'repl-throttling-enabled': bool(false),
  }),
});
