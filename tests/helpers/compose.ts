/** Translates a fixture of `valkey-ts init`, and checks what must hold for all of them. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Test } from 'tap';
import { ComposeProject } from '../../cli/init/compose-project.js';
import { translate } from '../../cli/init/translate.js';
import { EnvFiles } from '../../project/env-files.js';
import { planServers } from '../../project/plan.js';
import { addressesOf, findProjectFile } from '../../project/project-file.js';
import { addressKey } from '../../redirect/address.js';
import { temporaryFolder } from './program.js';

export interface Fixture {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  readonly options: FixtureOptions;
  readonly project: ComposeProject;
  readonly json: string;
  /** With their secrets. */
  readonly servers: unknown;
}

interface FixtureOptions {
  readonly given?: string[];
  readonly envFiles?: string[];
  /** Set if Compose does not accept the files. */
  readonly isInvalid?: boolean;
  readonly input?: string;
}

/** A system test adds those that start processes. */
export const FIXTURE_CHECKS: ((t: Test, fixture: Fixture) => Promise<void>)[] = [];

export const redis = (port: number, more = {}) => ({
  image: 'redis',
  ports: [`${port}:6379`],
  ...more,
});
export const local = ({ addresses }) => addresses.filter((one) => /^(localhost|127)/.test(one));

/**
 * @param compose - The contents of compose.yaml, or its services. So are the values of `files`.
 * @returns The servers as a run reads them, and as they are `written`. An invented variable has its own name as its value.
 */
export async function translated(
  t: Test,
  compose,
  files = {},
  env = {},
  options: FixtureOptions = {},
) {
  const cwd = temporaryFolder(t);
  for (const [name, content] of Object.entries({ 'compose.yaml': compose, ...files })) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    const isServices = content.constructor === Object;
    writeFileSync(join(cwd, name), isServices ? JSON.stringify({ services: content }) : content);
  }
  const project = new ComposeProject(options.given ?? [], cwd, env, options);
  const { found, invented, json, notes, servers: plain, sources } = await translate(project);
  writeFileSync(join(cwd, 'valkey-ts.config.json'), json);
  const { servers: written = [] } = JSON.parse(json);
  const variables = {
    ...env,
    ...Object.fromEntries([...invented.keys()].map((one) => [one, one])),
  };
  const [file, ofUp] = (['test', 'development'] as const).map((mode) =>
    findProjectFile(cwd, { ...new EnvFiles(cwd, mode, env).preferred, ...variables }),
  );
  const published = plain.map(({ addresses, sentinel }) => [
    ...addresses,
    ...(sentinel?.addresses ?? []),
  ]);
  for (const run of plain.length > 0 ? [file, ofUp] : [])
    t.strictSame(
      run.servers.map((one) => addressesOf(one).map(addressKey)),
      published,
      'a run has the ports of this checkout',
    );
  const described = file.servers;
  const served = planServers(file, { agreed: [], disputed: [], overridden: [], real: [] });
  const main = served.find(({ isMain }) => isMain);
  t.ok(main.rows.map(addressKey).includes('localhost:6379'), 'the usual ways still work');
  for (const check of FIXTURE_CHECKS)
    await check(t, { cwd, env, json, options, project, servers: plain });
  const servers = written.map((one, i) => {
    const { options: read, sentinel } = described[i];
    const config = sentinel?.config;
    return { ...one, ...read, ...(config && { sentinel: { ...one.sentinel, config } }) };
  });
  const report = [...found, ...notes].join('\n');
  return {
    cwd,
    invented,
    json,
    notes,
    plain,
    report,
    server: servers[0],
    servers,
    sources,
    written,
  };
}
