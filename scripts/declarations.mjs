// Fails if a declaration of an earlier release is missing from the built types. With --write, which is a step of each
// release, it adds the current declarations to the list.
//
// It covers the exports of every entry point, and the members of every type that they lead to. Those of
// `valkey-ts/module` lead into the engine, so a new name there fails too, unless --write has recorded it.
import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { ENTRIES } from './library.mjs';

const LIST = 'tests/fixtures/released-declarations.txt';
const options = { write: { type: 'boolean' }, types: { type: 'string', default: 'dist/types' } };
const { values } = parseArgs({ options });
const folder = resolve(values.types);
// Our own version of TypeScript has no JavaScript API.
const ts = createRequire(createRequire(import.meta.url).resolve('@microsoft/api-extractor'))(
  'typescript',
);

const pathOf = (source) => resolve(folder, `${source}.d.ts`);
const program = ts.createProgram(Object.values(ENTRIES).map(pathOf), {
  module: ts.ModuleKind.NodeNext,
  target: ts.ScriptTarget.ES2022,
});
const checker = program.getTypeChecker();
const isOurs = (node) => resolve(node.getSourceFile().fileName).startsWith(folder);
const isHidden = (node) =>
  ts.getCombinedModifierFlags(node) & ts.ModifierFlags.NonPublicAccessibilityModifier;
const declared = new Set();
const visited = new Set();

function visit(given) {
  const symbol = given.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(given) : given;
  if (visited.has(symbol) || !symbol.declarations?.some(isOurs)) return;
  visited.add(symbol);
  for (const node of symbol.declarations) follow(node);
  const types = [];
  if (symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface | ts.SymbolFlags.TypeAlias))
    types.push(checker.getDeclaredTypeOfSymbol(symbol));
  if (symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.BlockScopedVariable))
    types.push(checker.getTypeOfSymbol(symbol));
  for (const member of types.flatMap((type) => checker.getPropertiesOfType(type))) {
    if (!member.declarations?.some((node) => isOurs(node) && !isHidden(node))) continue;
    // The name of a symbol has a number that changes with the files.
    declared.add(`${symbol.name}.${member.name.replace(/@\d+$/, '')}`);
  }
}

/** Visits the types that a declaration mentions. */
function follow(node) {
  if (ts.isDeclaration(node) && isHidden(node)) return;
  const symbol = ts.isIdentifier(node) && checker.getSymbolAtLocation(node);
  if (symbol) visit(symbol);
  ts.forEachChild(node, follow);
}

function visitEntry(entry) {
  const file = program.getSourceFile(pathOf(ENTRIES[entry]));
  for (const symbol of file ? checker.getExportsOfModule(checker.getSymbolAtLocation(file)) : []) {
    if (!symbol.declarations?.some(isOurs)) continue;
    declared.add(`${entry}: ${symbol.name}`);
    visit(symbol);
  }
}

for (const entry of Object.keys(ENTRIES)) if (entry !== 'module') visitEntry(entry);
const elsewhere = declared.size;
visitEntry('module');

const released = readFileSync(LIST, 'utf8').split('\n').filter(Boolean);
if (values.write)
  writeFileSync(LIST, `${[...new Set([...released, ...declared])].sort().join('\n')}\n`);
else {
  const missing = released.filter((name) => !declared.has(name));
  for (const name of missing)
    console.error(`${name} was released. Keep it, marked as @deprecated.`);
  const added = [...declared].slice(elsewhere).filter((name) => !released.includes(name));
  for (const name of added) console.error(`${name} is new in valkey-ts/module. Mark it @internal.`);
  process.exitCode = missing.length + added.length > 0 ? 1 : 0;
}
