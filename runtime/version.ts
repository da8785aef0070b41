/** Versions: of the Valkey release that this server is compatible with, and of this package. */

export const VERSION = '9.2.2';

/** The commit that INFO and `--version` report, 8 digits. */
export const COMMIT = '00000000';

/** The build ID that INFO and `--version` report, 16 hexadecimal digits. */
export const BUILD = '7661656b65790902';

/** The name of the memory allocator in INFO and `--version`. */
export const ALLOCATOR = 'arena';

/** The output of `--version`. It begins as Valkey's does, which tools parse. @param node - The one in the executable. */
export function versionLine(node?: string): string {
  const inside = node === undefined ? '' : ` node=${node}`;
  return `Valkey server v=${VERSION} sha=${COMMIT}:0 malloc=${ALLOCATOR} bits=64 build=${BUILD}${inside} valkey-ts=${PACKAGE_VERSION}`;
}

/** The version of this package. Not read from package.json, which a bundle may lack; a test compares the two. */
export const PACKAGE_VERSION = '4.0.0';
