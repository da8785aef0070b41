/** A repository in which a test runs `up` and its relatives. */
import { project, VALKEY_TS } from './project.js';

export const FILE = 'valkey-ts.config.json';

/** `valkey(line)` resolves to the exit code and all output. */
export function checkout(t, files = {}) {
  const made = project(t, { '.git/HEAD': '', ...files });
  const valkey = async (line, directory = '.', env = {}) => {
    const { code, stderr, stdout } = await made.run(
      [...VALKEY_TS, ...line.split(' ')],
      env,
      directory,
    );
    return `${code} ${stdout}${stderr}`.trim();
  };
  t.teardown(() => valkey('down'));
  return { ...made, valkey };
}

export const fileAt = (port, server = {}, keys = {}) => ({
  [FILE]: { servers: [{ addresses: `localhost:${port}`, ...server }], ...keys },
});
