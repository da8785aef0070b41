/** Names the data that the container of a server would have, because the project file has none of it. */
import { existsSync, readdirSync } from 'node:fs';
import { join, posix, relative, sep } from 'node:path';
import { imageParts, isWithin } from '../../project/images.js';
import { isFile } from '../../project/small-files.js';
import { orElse } from '../../runtime/probes.js';
import { Config } from '../../server/config/config.js';
import { DATA_NAMES } from '../../server/config/file-path.js';
import { DATA_FILE } from './container.js';
import { valuesOf } from './directives.js';
import type { ComposeNode } from './nodes.js';
import type { Mount } from './service.js';

/** The server may get such a `dir` from a file of its image. */
const DATA_VOLUME = /[/-]data\/?$/;

/** @param cwd - Where the paths in the notes start. */
export function noteDataFiles(node: ComposeNode, cwd: string): void {
  const dir = directoryOf(node);
  const defaults = new Config();
  const paths = DATA_NAMES.map((name) =>
    posix.resolve(dir, valuesOf(node.lines, name)?.[0] ?? defaults.text(name)),
  );
  const found = node.container.mounts.flatMap((mount) => dataIn(mount, dir, paths));
  for (const [i, { source, target }] of found.entries()) {
    // The second of the two possible targets of a Dockerfile's copy.
    if (found[i - 1]?.source === source && found[i - 1]?.target === posix.dirname(target)) continue;
    const from =
      source === undefined ? '' : `${relative(cwd, source).replaceAll(sep, '/') || '.'}:`;
    node.service.notes.add(`the data in ${from}${target}; up keeps its own in .valkey`);
  }
}

function directoryOf({ container, lines }: ComposeNode): string {
  const { directory, image, variables } = container;
  const usual = image.includes('bitnami')
    ? `/bitnami/${imageParts(image).name.replace('-cluster', '')}/data`
    : '';
  const changes = lines.flatMap(([name, value = '']) => (name === 'dir' ? value : []));
  return posix.resolve(directory, variables.get('REDIS_DATA_DIR') ?? usual, ...changes);
}

/**
 * The mount, or the parts of it that are data. A file with a usual name counts anywhere, because a script may move it.
 *
 * @param paths - Those from which the server loads.
 */
function dataIn(mount: Mount, dir: string, paths: readonly string[]): Mount[] {
  const { content, isCopy, source, target } = mount;
  const isOneFile = content !== undefined || (source !== undefined && isFile(source));
  const isVolume = isCopy
    ? source === undefined && target === dir
    : !isOneFile && (isWithin(target, dir) || DATA_VOLUME.test(target));
  if (isVolume || paths.some((path) => isWithin(path, target))) return [mount];
  if (DATA_FILE.test(target) || DATA_FILE.test(source ?? '')) return [mount];
  if (source === undefined) return [];
  const inside = [
    ...paths.flatMap((path) => (isWithin(target, path) ? posix.relative(target, path) : [])),
    ...orElse([], () => readdirSync(source)).filter((name) => DATA_FILE.test(name)),
  ];
  return inside
    .map((name) => ({ source: join(source, name), target: posix.join(target, name) }))
    .filter((one) => existsSync(one.source));
}
