// Works around a fault of `npm install --global <git URL>`. npm prepares its temporary clone by an inner install, which
// inherits --global and links the clone where the package belongs. npm then unpacks the package through that link, and
// deletes the clone: what is left is a dangling link, and no error.
import { lstatSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs';
import { basename, join } from 'node:path';

export function removeLinkToClone() {
  const { _PACOTE_NO_PREPARE_: isInnerInstall, npm_config_global_prefix: prefix } = process.env;
  if (isInnerInstall || !prefix || !basename(process.cwd()).startsWith('git-clone')) return;
  const modules = process.platform === 'win32' ? 'node_modules' : 'lib/node_modules';
  const path = join(prefix, modules, 'valkey-ts');
  if (!lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()) return;
  try {
    if (realpathSync(path) !== realpathSync('.')) return;
  } catch {
    // The link is dangling, and not to this clone.
    return;
  }
  unlinkSync(path);
  mkdirSync(path);
}
