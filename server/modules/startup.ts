/** Loads the modules that the configuration names. */
import type { ServerContext } from '../context/context.js';
import { applyArguments, checkArguments } from './arguments.js';
import { builtInAt, type ModuleSource, type Modules, reasonOf, unusedSetting } from './modules.js';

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
  { context, modules, sentinel }: StartingServer,
  lines: readonly (readonly string[])[],
): Promise<boolean> {
  const { config, emulation, log } = context;
  if (sentinel !== null) {
    if (lines.length > 0) log.warning('A Sentinel loads no modules: loadmodule has no effect');
    return true;
  }
  const sources: ModuleSource[] = [];
  for (const [path = '', ...args] of lines) {
    try {
      const module = builtInAt(path) ?? (await modules.import(path));
      const source = { module, path, args };
      checkArguments(source);
      sources.push(source);
      // CONFIG REWRITE puts a module into the file that the command line names too.
      if (modules.loaded.some((one) => one.module === module)) continue;
      modules.load(source, config.moduleSettings);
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
  // After all modules, since an argument of one may set a parameter of another.
  for (const source of sources) applyArguments(context, source, config.moduleSettings);
  const loaded = modules.loaded.map(({ module }) => module);
  const unused = unusedSetting(config.moduleSettings, loaded, emulation.name);
  if (unused === undefined) return true;
  log.warning(`Unused Module Configuration: ${unused}`);
  log.warning(
    'Module Configuration detected without loadmodule directive or no ApplyConfig call: aborting',
  );
  return false;
}
