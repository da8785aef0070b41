/** Runs `valkey-ts cli` in place of the client in a container. It is a process of its own, as it is there. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { ContainerOutput, ContainerTexts } from '../../api/testcontainers.js';
import { fromByteString } from '../../protocol/bytes/bytes.js';
import { readOptions } from '../../protocol/client-arguments.js';
import { LOOPBACK_ADDRESS } from '../../protocol/connection.js';
import { DEFAULT_PORT, isLocalhost } from '../../redirect/address.js';
import { ownPath } from '../../runtime/own-files.js';
import { unsupported } from './definition.js';
import type { ContainerFiles } from './files.js';

/** What the client sees of its container. */
export interface ClientPlace {
  readonly files: ContainerFiles;
  /** The ports of this machine, by those of the container. */
  readonly ports: ReadonlyMap<number, number>;
  readonly environment: ContainerTexts;
}

const FILE_FLAGS = ['--cacert', '--cacertdir', '--cert', '--eval', '--key'] as const;
const USE_PROGRAM = 'Run `valkey-ts cli -u URL` with the URL of getConnectionUrl()';

/** @param input - The client's standard input. */
export async function runClient(
  args: readonly string[],
  place: ClientPlace,
  input: Buffer | string = '',
): Promise<ContainerOutput> {
  const { REDISCLI_AUTH, VALKEYCLI_AUTH } = place.environment;
  const child = spawn(
    process.execPath,
    [ownPath('../bundle/main.js'), 'cli', ...redirected(args, place)],
    { env: { ...process.env, NODE_OPTIONS: undefined, REDISCLI_AUTH, VALKEYCLI_AUTH } },
  );
  const result = { output: '', stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].setEncoding('utf8').on('data', (text: string) => {
      result[name] += text;
      result.output += text;
    });
  }
  // The client may exit without reading.
  child.stdin.on('error', () => {}).end(input);
  const [code] = await once(child, 'close');
  return { ...result, exitCode: code ?? 1 };
}

/** Overrides the options that name a port or a file of the container, so that no other server is reached. */
function redirected(args: readonly string[], { files, ports }: ClientPlace): string[] {
  const { command, flags } = readOptions(args);
  const flag = ['--cluster', '--rdb', '-s'].find((one) => one in flags);
  if (flag !== undefined) throw unsupported(`the client's option ${flag}`, USE_PROGRAM);
  const address = { host: flags['-h'] ?? 'localhost', port: Number(flags['-p'] ?? DEFAULT_PORT) };
  const port = ports.get(address.port);
  if (port === undefined || !isLocalhost(address))
    throw unsupported(
      `a client of ${address.host}:${address.port}`,
      `Its server is at localhost:${[...ports.keys()][0]}`,
    );
  const paths = FILE_FLAGS.flatMap((name) =>
    flags[name] === undefined ? [] : [name, files.find(fromByteString(flags[name]))],
  );
  const overrides = ['-h', LOOPBACK_ADDRESS, '-p', `${port}`, ...paths];
  return args.toSpliced(args.length - command.length, 0, ...overrides);
}
