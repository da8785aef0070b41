/** Translates a fixture of `valkey-ts init`, and checks what must hold for all of them. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Test } from 'tap';
import { ComposeProject } from '../../server/program/init/compose-project.js';
import { translate } from '../../server/program/init/translate.js';
import { addressesOf, findProjectFile } from '../../server/project/project-file.js';
import { addressKey } from '../../server/redirect/address.js';
import { temporaryFolder } from './program.js';

export interface Fixture {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  readonly options: FixtureOptions;
  readonly project: ComposeProject;
  readonly json: string;
}

interface FixtureOptions {
  readonly given?: string[];
  readonly envFiles?: string[];
  /** Set if Compose does not accept the files. */
  readonly isInvalid?: boolean;
}

/** A system test adds those that start processes. */
export const FIXTURE_CHECKS: ((t: Test, fixture: Fixture) => Promise<void>)[] = [];

export const redis = (port: number, more = {}) => ({
  image: 'redis',
  ports: [`${port}:6379`],
  ...more,
});
export const local = ({ addresses }) => addresses.filter((one) => /^(localhost|127)/.test(one));

/** @param compose - The contents of compose.yaml, or its services. So are the values of `files`. */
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
  const { found, json, notes, passwordOrigins } = await translate(project);
  writeFileSync(join(cwd, 'valkey-ts.config.json'), json);
  const { defaults, servers = [] } = JSON.parse(json);
  const described = findProjectFile(cwd, {}).servers;
  const served = described.flatMap((one) => [...addressesOf(one), ...(one.implied ?? [])]);
  t.ok(defaults && served.map(addressKey).includes('localhost:6379'), 'the usual ways still work');
  for (const check of FIXTURE_CHECKS) await check(t, { cwd, env, json, options, project });
  const report = [...found, ...notes].join('\n');
  return { servers, server: servers[0], notes, passwordOrigins, report };
}
