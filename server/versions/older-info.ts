/**
 * What COMMAND said in older versions, where cluster clients route by it: the positions of keys, whether a command reads
 * or writes, and the policies for requests to several nodes. It changes only the description, not the command.
 */
import { type CommandSpec, key } from '../../protocol/spec.js';
import type { Emulation } from '../context/emulation.js';

type Info = Partial<Pick<CommandSpec, 'acl' | 'flags' | 'keys' | 'tips'>>;
type Older = (spec: CommandSpec) => Info;

const isPolicy = (tip: string): boolean => /^(request|response)_policy:/.test(tip);

/** For each version: the commands whose description was different before it, separated by spaces. */
const BEFORE: Readonly<Record<string, Readonly<Record<string, Older>>>> = {
  '9.2.0': { 'psync sync': ({ flags }) => ({ flags: flags.filter((flag) => flag !== 'stale') }) },
  '7.2.0': {
    'acl|deluser acl|save acl|setuser client|setname config|resetstat config|rewrite': ({
      tips = [],
    }) => ({ tips: tips.filter((tip) => !isPolicy(tip)) }),
    'randomkey scan': ({ tips = [] }) => ({
      tips: tips.filter((tip) => !tip.startsWith('response_policy')),
    }),
    'latency|reset': () => ({
      tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
    }),
    msetnx: () => ({ tips: ['request_policy:multi_shard', 'response_policy:agg_min'] }),
  },
  // Subcommands had no descriptions, so that of their command stood for them all.
  '7.0.0': {
    'acl client config latency': () => ({ flags: ['admin', 'noscript', 'loading', 'stale'] }),
    cluster: () => ({ flags: ['admin', 'stale'] }),
    memory: () => ({ flags: ['readonly', 'movablekeys'] }),
    module: () => ({ flags: ['admin', 'noscript'] }),
    object: () => ({ flags: ['readonly'], keys: [key(2, ['RO'])], acl: ['keyspace'] }),
    pubsub: () => ({ flags: ['pubsub', 'loading', 'stale'] }),
    script: () => ({ flags: ['noscript'] }),
    slowlog: () => ({ flags: ['admin', 'loading', 'stale'] }),
    xgroup: () => ({ flags: ['write', 'denyoom'], keys: [key(2, ['RW'])] }),
    xinfo: () => ({ flags: ['readonly'], keys: [key(2, ['RO'])] }),
  },
  '6.2.0': {
    'echo lastsave role time': ({ flags }) => ({ flags: [...flags, 'readonly'] }),
    'migrate pfdebug': () => ({ keys: [] }),
  },
};

export function withOlderInfo(newest: CommandSpec, emulation: Emulation): CommandSpec {
  let spec = newest;
  for (const [since, commands] of Object.entries(BEFORE)) {
    if (emulation.has({ since })) continue;
    for (const [names, older] of Object.entries(commands)) {
      if (names.split(' ').includes(spec.name)) spec = { ...spec, ...older(spec) };
    }
  }
  return spec;
}
