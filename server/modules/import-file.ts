/** Imports the file of a module. In the package, scripts/stand-ins.mjs replaces this. */
export function importFile(url: string): Promise<unknown> {
  return import(url);
}
