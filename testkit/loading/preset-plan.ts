/**
 * The plan of the preset, which follows the variables of a test file. An application may set them late, for example with dotenv.
 * After the first connection, each address keeps its server, and only new addresses are added.
 */
import type { EnvFiles } from '../../project/env-files.js';
import { projectVariables } from '../../project/file-variables.js';
import { planServers } from '../../project/plan.js';
import { isRealIn, namedIn, unsetIn } from '../../project/point-variables.js';
import { listsAddresses, type ProjectFile } from '../../project/project-file.js';
import { variablesFor } from '../../project/run-variables.js';
import { type Address, addressKey, formatAddress } from '../../redirect/address.js';
import type { Outside, Preset } from '../../redirect/address-guard.js';
import { isLocal, mayBeTaken } from '../../redirect/local-servers.js';
import { addUsualVariables, repoint } from '../../redirect/repoint.js';
import type { Routes, ServedAddress } from '../../redirect/routes.js';
import {
  addressesIn,
  type Env,
  invalidVariable,
  isUsualVariable,
  type NamedAddress,
} from '../../redirect/variables.js';

interface Served extends ServedAddress {
  /** Under `exec`: the address in the file, or in a variable, that a port of `exec` stands for. */
  readonly standsFor?: Address;
}

export class PresetPlan {
  /** By `addressKey`. */
  readonly served = new Map<string, Served>();
  servers: Preset['servers'] = [];
  hasConnected = false;
  private readonly file: ProjectFile;
  private readonly files: EnvFiles;
  private readonly outside: Outside;
  private readonly onAddress: (address: Address) => void;
  /** The environment and the routes at the last `update`. */
  private envText = '';
  private routes: Routes | null = null;

  /** @param onAddress - Called once for each address that is served. */
  constructor(
    file: ProjectFile,
    files: EnvFiles,
    outside: Outside,
    onAddress: (address: Address) => void,
  ) {
    this.file = file;
    this.files = files;
    this.outside = outside;
    this.onAddress = onAddress;
  }

  /** @param env - That of the test file, which jest has copied. */
  update(env: Env): void {
    const { file, outside } = this;
    const envText = JSON.stringify(env);
    if (envText === this.envText && outside.routes === this.routes) return;
    const isLate = this.envText !== '' && listsAddresses(file);
    this.envText = envText;
    const { named } = variablesFor(file, this.files, (one) => outside.isOwn(one), env);
    const counts = ({ address }: NamedAddress): boolean =>
      !address ||
      (!outside.isContainer(address) &&
        (!isLate || this.served.has(addressKey(address)) || this.isInFiles(address, env)));
    const isFixed = this.hasConnected || outside.routes?.run !== undefined;
    const servers = planServers(
      file,
      { ...named, agreed: named.agreed.filter(counts) },
      isFixed ? { atDefault: 'main' } : {},
    );
    const rows = servers.flatMap((one) => one.rows);
    for (const one of rows) if (one.source === 'file') this.serve(one, false);
    if (outside.routes !== this.routes) this.serveRoutes(outside.routes as Routes);
    for (const one of rows) this.serve(one, !isFixed);
    if (!isFixed) this.servers = servers;
  }

  private isInFiles(address: Address, env: Env): boolean {
    const all = namedIn([...this.files.withEnvironment(env).files().values()], this.file);
    return all.some((one) => one.address && addressKey(one.address) === addressKey(address));
  }

  /** The preset replaces the servers of `valkey-ts exec`, so each address that leads to one of those stands for it. */
  private serveRoutes(routes: Routes): void {
    this.routes = routes;
    const byPort = Map.groupBy(routes.ports, ({ to }) => to);
    for (const { server, source = 'default', to, ...address } of routes.ports) {
      const known = byPort
        .get(to)
        ?.map((one) => this.served.get(addressKey(one)))
        .find(Boolean);
      // Unless both have an address, the file of `exec` is another one.
      const own =
        known?.server ?? (server === 0 || typeof server === 'string' ? server : undefined);
      const standsFor = known?.standsFor ?? known;
      if (own !== undefined && server !== undefined)
        this.serve({ ...address, server: own, source, ...(standsFor && { standsFor }) }, false);
    }
    if (routes.run === undefined) return;
    const ofFile = this.file.servers.map(({ name }, id) => ({
      id,
      isMain: false,
      names: name ? [name] : [],
    }));
    const ofRun = routes.run.servers.map((one) => ({
      ...one,
      id: this.served.get(addressKey(one.address))?.server ?? 0,
    }));
    this.servers = [
      ...ofRun,
      ...ofFile.filter(({ id, names }) => names.length > 0 && !ofRun.some((one) => one.id === id)),
    ];
  }

  private serve(one: Served, replaces: boolean): void {
    const isNew = !this.served.has(addressKey(one));
    if (isNew || replaces) this.served.set(addressKey(one), one);
    if (isNew) this.onAddress({ host: one.host, port: one.port });
  }

  /**
   * A program cannot know an address or a password that only the project file has, so it then gets the usual variables.
   *
   * @throws {Error} When the URL in one is invalid, and the file has no address for it.
   */
  prepareVariables(env: Env): void {
    const { file, files, outside } = this;
    const id = this.servers.find(({ isMain }) => isMain)?.id ?? 0;
    const main = this.served.values().find(({ server }) => server === id) as Address;
    const password = (): string =>
      `${file.servers[id as number]?.options.config?.requirepass ?? ''}`;
    const isInvalid = ({ address, name }: NamedAddress) => !address && isUsualVariable(name);
    if (!listsAddresses(file) && password() === '') {
      for (const named of addressesIn(env).filter(isInvalid)) {
        if (named.url !== undefined) throw invalidVariable(named);
        process.emitWarning(invalidVariable(named));
      }
      return;
    }
    repoint(env, { password, targetOf: (named) => (isInvalid(named) ? main : undefined) });
    const { disputed, hasUsual } = projectVariables(files, file, env);
    if (hasUsual || outside.routes?.run) return;
    const planned = file.servers.map((one, i) => ({ ...one, isMain: i === id }));
    const unset = unsetIn([files.preferred], file, disputed, planned);
    addUsualVariables(env, main, { isReal: isRealIn(file), password, unset });
  }

  /** Bun's children, workers and native sockets are not redirected. @throws {Error} When they could reach a real server. */
  rejectOtherServers(): void {
    const address = this.served
      .values()
      .find((one) => isLocal(one) && !this.outside.isOwn(one) && mayBeTaken(one));
    if (address === undefined) return;
    throw new Error(
      `valkey-ts: another process listens at ${formatAddress(address)}, and tests under Bun could change its data.\n  If the tests start no process or worker that connects, put this into valkey-ts.config.json:\n    { "listen": false }\n  Otherwise, stop that process.`,
    );
  }
}
