// Finds the tests of a quick file that the long run would only repeat after `npm test`.

const VARYING_HELPER = /\/(long-run|properties|seeded|slow)\.js['"]/;
/** In a compiled file, each top-level statement begins in the first column. */
const STATEMENT_START = /^(?=[A-Za-z_])/m;
const DECLARATION = /^(?:import|const|let|class|(?:async )?function\*?) ({[^}]*}|\[[^\]]*\]|\w+)/;

const wordsIn = (text = '') => text.match(/\w+/g) ?? [];

/** Whether the code imports a helper that behaves differently in the long run. */
export const varies = (code) => VARYING_HELPER.test(code);

/**
 * Returns a predicate for the test functions of a compiled file. A test is a repeat if its top-level statement uses no
 * varying helper, either directly or through other declarations in the file.
 */
export function repeatsIn(code) {
  const statements = code.split(STATEMENT_START);
  const varying = new Set(statements.filter(varies));
  for (const statement of varying) {
    const names = wordsIn(DECLARATION.exec(statement)?.[1]);
    const users = statements.filter((other) => names.some((name) => wordsIn(other).includes(name)));
    for (const user of users) varying.add(user);
  }
  return (body) => {
    const owners = statements.filter((statement) => statement.includes(String(body)));
    // A function that declares tests may receive varying arguments from its callers.
    return owners.length > 0 && owners.every((one) => !varying.has(one) && !DECLARATION.test(one));
  };
}
