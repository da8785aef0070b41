/** Recognizes switches such as `--help`, which start no server. All other arguments are configuration. */

const SWITCHES = ['-v', '--version', '-h', '--help', '--licenses', '--check-system'];

/** Whether the arguments are such a switch. */
export function isSwitch(args: readonly string[]): boolean {
  const [first = ''] = args;
  return (
    ['--ping', '--test-memory'].includes(first) || (args.length === 1 && SWITCHES.includes(first))
  );
}

/** Whether the arguments alone ask for a whole cluster, so that no server need be loaded to find that out. */
export function hasShards(args: readonly string[]): boolean {
  return args.includes('--shards') && !args.includes('--shard-node');
}
