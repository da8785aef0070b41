/** What the engine needs of its machine and of its runtime. */
import os from 'node:os';

/** As `engines` in package.json, about which npm only warns. It is the first that transfers a socket to a thread. */
const OLDEST_NODE = '26.6';

function isOldNode({ bun, deno, node }: NodeJS.ProcessVersions): boolean {
  const [major = 0, minor = 0] = node.split('.').map(Number);
  const [oldestMajor = 0, oldestMinor = 0] = OLDEST_NODE.split('.').map(Number);
  if (major !== oldestMajor) return major < oldestMajor;
  // Bun and Deno report the version of Node that they imitate, and have no I/O threads.
  return minor < oldestMinor && (bun ?? deno) === undefined;
}

/** Why no server can run here; undefined if one can. */
export function unsupportedHost(): string | undefined {
  const { node } = process.versions;
  if (isOldNode(process.versions))
    return `valkey-ts needs Node ${OLDEST_NODE} or later, but this is Node ${node}`;
  // The arena and the file formats share bytes between typed arrays.
  if (os.endianness() === 'LE') return undefined;
  return `valkey-ts does not run on big-endian machines such as this ${process.arch}: its answers and files would be wrong`;
}
