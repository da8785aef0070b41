/** Loads the parts into which scripts/parts.mjs has divided the server, each at its first use. */
import { createRequire } from 'node:module';
import type { Script } from 'node:vm';
import { ownPath, readOwnFile } from '../context/own-files.js';
import { type CompiledScript, compileScript } from './compiled-script.js';

/** The file of each part. The bundler sets it. Names change with the contents, so two builds are never mixed. */
declare const PART_FILES: Readonly<Record<string, string>>;

/** The exports of a part's sources, by their paths. */
export type PartExports = Readonly<Record<string, unknown>>;

/** The value of a part's file. */
export type Part = (
  require: NodeJS.Require,
  exportsOf: (part: string) => PartExports,
  filename: string,
) => PartExports;

export class Parts {
  private readonly loaded = new Map<string, PartExports>();
  private readonly scripts = new Map<string, CompiledScript>();
  private readonly readAhead = new Map<string, Buffer>();
  private readonly onLoad: (script: CompiledScript) => void;

  constructor(onLoad: (script: CompiledScript) => void = () => {}) {
    this.onLoad = onLoad;
  }

  pathOf(part: string): string {
    return ownPath(PART_FILES[part] as string);
  }

  /** For a process that may outlive the package's files. */
  readAll(): void {
    for (const [part, file] of Object.entries(PART_FILES))
      this.readAhead.set(part, readOwnFile(file));
  }

  /** @throws {MissingFile} When the part's file cannot be read. */
  readonly exportsOf = (part: string): PartExports => this.loaded.get(part) ?? this.load(part);

  private load(part: string): PartExports {
    const path = this.pathOf(part);
    const run = this.scriptOf(part).runInThisContext() as Part;
    const exports = run(createRequire(path), this.exportsOf, path);
    this.loaded.set(part, exports);
    return exports;
  }

  /** The script that evaluates to a `Part`. All realms that run it share its compiled code. */
  scriptOf(part: string): Script {
    let compiled = this.scripts.get(part);
    if (compiled === undefined) {
      const file = PART_FILES[part] as string;
      const bytes = this.readAhead.get(part) ?? readOwnFile(file);
      compiled = compileScript(file, bytes.toString('latin1'));
      this.readAhead.delete(part);
      this.scripts.set(part, compiled);
      this.onLoad(compiled);
    }
    return compiled.script;
  }

  /** Keeps the compiled code of the parts that have been loaded. */
  keep(): void {
    for (const script of this.scripts.values()) script.keep();
  }
}
