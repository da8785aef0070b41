/** Loads the modules that the configuration names. */
import type { ServerContext } from '../context/context.js';
import { builtInAt, type Modules, reasonOf, unusedSetting } from './modules.js';

interface StartingServer {
  readonly context: ServerContext;
  readonly modules: Modules;
  readonly sentinel: object | null;
}

/**
 * @param lines - The words after each `loadmodule`.
 * @returns Whether the server may start. If not, the log says why. Valkey: moduleLoadFromQueue.
 */
export async function loadModules(
  { context: { config, emulation, log }, modules, sentinel }: StartingServer,
  lines: readonly (readonly string[])[],
): Promise<boolean> {
  if (sentinel !== null) {
    if (lines.length > 0) log.warning('A Sentinel loads no modules: loadmodule has no effect');
    return true;
  }
  for (const [path = '', ...args] of lines) {
    try {
      const module = builtInAt(path) ?? (await modules.import(path));
      if (args.length > 0 && module === builtInAt(path)) {
        log.warning(
          `The arguments of the module ${path} have no effect: set its parameters instead`,
        );
      }
      // CONFIG REWRITE puts a module into the file that the command line names too.
      if (modules.loaded.some((one) => one.module === module)) continue;
      modules.load({ module, path, args }, config.moduleSettings);
    } catch (error) {
      log.warning(`Module ${path} failed to load: ${reasonOf(error)}`);
      log.warning(`Can't load module from ${path}: server aborting`);
      return false;
    }
  }
  try {
    modules.loadImplied(config.moduleSettings);
  } catch (error) {
    log.warning(`${reasonOf(error)}: server aborting`);
    return false;
  }
  const loaded = modules.loaded.map(({ module }) => module);
  const unused = unusedSetting(config.moduleSettings, loaded, emulation.name);
  if (unused === undefined) return true;
  log.warning(`Unused Module Configuration: ${unused}`);
  log.warning(
    'Module Configuration detected without loadmodule directive or no ApplyConfig call: aborting',
  );
  return false;
}
