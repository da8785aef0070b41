/** What an image starts as, in `init` and in the classes of testcontainers. */

import { posix } from 'node:path';
import { BUILT_IN_MODULES, BUNDLE, type BuiltInModuleName } from '../server/config/module-names.js';
import { type Emulate, productOf, RELEASED_VERSIONS } from '../server/config/parameters/emulate.js';
import { UNKNOWN } from './env-syntax.js';

export interface ServerImage {
  readonly emulate: Emulate;
  readonly modules: readonly BuiltInModuleName[];
  /** Set if the image may have another version than the emulated one. */
  readonly note?: string;
}

const SERVER = /^(redis|valkey)(-(server|cluster|sentinel|alpine))?$/;
const STACK = /^redis-stack(-server)?$/;
const VALKEY_BUNDLE = /^valkey-(bundle|extensions?)$/;
/** Their tags are the versions of modules. */
const MODULE_IMAGE = /^(redismod|rejson|redisjson|redisearch|rebloom|redistimeseries)$/;
/** Redis Stack has no later version. */
const LAST_STACK = '7.4';
/** Its Search ranks all results, which the mode without a version does not. */
const CURRENT_BUNDLE = 'valkey@9.2';

/** A version, or a tag that moves with the releases, each with or without a variant. */
const USUAL_TAG =
  /^(v?\d+(\.\d+)*|latest|edge|unstable|alpine[\d.]*|buster|bullseye|bookworm|trixie|forky|duke|)(-.+)?$/;
const NO_VERSION = 'its image names no server version, so the newest is used';

/** For absolute paths in an image. A directory is within itself. */
export function isWithin(directory: string, path: string): boolean {
  return !posix.relative(directory, path).startsWith('..');
}

/** Splits `registry:5000/owner/name:tag@digest`. */
export function imageParts(image: string) {
  const [reference = '', digest] = image.split('@');
  const [name = '', tag = ''] = reference.slice(reference.lastIndexOf('/') + 1).split(':');
  return { name, tag, digest };
}

/** Undefined for other images, including tools such as `redis-commander`. */
export function serverImage(image: string): ServerImage | undefined {
  const { name, tag, digest } = imageParts(image);
  const version = /^v?(\d+(\.\d+)?)/.exec(tag)?.[1];
  const doubt = !version && (digest || !isUsualTag(tag)) ? { note: NO_VERSION } : {};
  if (STACK.test(name))
    return { ...doubt, ...nearest('redis', version ?? LAST_STACK), modules: BUILT_IN_MODULES };
  if (VALKEY_BUNDLE.test(name))
    return { ...doubt, ...nearest('valkey', version, CURRENT_BUNDLE), modules: BUNDLE };
  if (MODULE_IMAGE.test(name)) return unknownVersion(name);
  if (!SERVER.test(name)) return undefined;
  return { ...doubt, ...nearest(productOf(name), version), modules: [] };
}

/** The official images have no other tags. */
export function isUsualTag(tag: string): boolean {
  return USUAL_TAG.test(tag) && !tag.includes(UNKNOWN);
}

/** @param name - That of an image or a program. */
export function unknownVersion(name: string): ServerImage {
  const emulate = name.startsWith('valkey') ? 'valkey' : 'redis';
  return { emulate, modules: [], note: NO_VERSION };
}

/** A major version alone stands for its last minor version, as in a registry. */
function nearest(
  product: Emulate,
  version: string | undefined,
  newest = product,
): Omit<ServerImage, 'modules'> {
  if (version === undefined) return { emulate: newest };
  const known = RELEASED_VERSIONS.filter((value) => value.startsWith(`${product}@`));
  const wanted = `${product}@${version}`;
  const exact = known.findLast((value) => `${value}.`.startsWith(`${wanted}.`));
  if (exact !== undefined) return { emulate: exact };
  const emulate =
    known.find((value) => value.localeCompare(wanted, 'en', { numeric: true }) > 0) ?? newest;
  return { emulate, note: `version ${version} cannot be emulated, so ${emulate} is used` };
}
