/** What `valkey-ts exec`, or a test with the preset, tells its descendants about their connections. */
import { type Address, addressKey } from './address.js';

/** The environment variable that holds the routes as JSON, and their key in a worker's environment data. */
export const ROUTES_VARIABLE = 'VALKEY_TS_ROUTES';
/** The port of routes that are refused. Nothing listens there, and some clients would replace 0 with their default. */
export const NO_SERVER_PORT = 1;

/** The position of a server in the project file; or, for one that only variables name, the `addressKey` of its address. */
export type ServerId = number | string;

/** An address that a run serves. */
export interface ServedAddress extends Address {
  readonly server: ServerId;
  /** What names it: the project file, a variable, a value that another overrides, or nothing. */
  readonly source: 'file' | 'variable' | 'overridden' | 'default';
  /** Whether it stands for the server's REST API. */
  readonly isRest?: boolean;
}

/** A server of a run, as a user chooses it. */
export interface NamedServer {
  readonly id: ServerId;
  /** Its name in the project file, its variables, and its addresses. Messages show the first. */
  readonly names: readonly string[];
  readonly isMain: boolean;
  readonly isCluster: boolean;
  /** A plain port of it. */
  readonly address: Address;
}

/** Connections to the address go to the port `to` on 127.0.0.1. Only `exec` names the server. */
export interface PortRoute extends Address, Partial<Omit<ServedAddress, keyof Address>> {
  readonly to: number;
}

/** The addresses without a route that may get requests. */
export interface GuardRules {
  /** The real servers, as in `ProjectFile`. */
  readonly allow: readonly string[];
  /** Those at which the run itself listens, by `addressKey`. */
  readonly own: readonly string[];
  /** The directory of started-servers.ts. */
  readonly started?: string | undefined;
}

/** A run of `valkey-ts exec` or `up`. */
interface ExecRun {
  /** See run-directory.ts. */
  readonly directory: string;
  /** Whether its servers are those for development, which a test run must not take for its own. */
  readonly isUp?: boolean | undefined;
  /** With `--programs`: a server that the command starts at a routed address takes that address over. */
  readonly hasPrograms?: boolean | undefined;
  readonly servers: readonly NamedServer[];
  /** The version and rules on its command line, as parameters. */
  readonly restrictions: Readonly<Record<string, string>>;
}

/** A descendant inherits `run` and `variables` unchanged. Its parent decides on the other fields. */
export interface Routes {
  /** Under `exec`, the first one leads to the main server. */
  readonly ports: readonly PortRoute[];
  /** With `--listen`: the addresses that reach the server without redirection, by `addressKey`. */
  readonly listening?: readonly string[] | undefined;
  /** The IP addresses that the names of a cluster's nodes resolve to, by `hostKey`: see cluster-names.ts. */
  readonly ips?: Readonly<Record<string, string>> | undefined;
  readonly rules: GuardRules;
  readonly run?: ExecRun | undefined;
  /** With `--isolate`, until a worker has its servers: `worker` if the parent knows that this is one. */
  readonly isolation?: 'possible' | 'worker' | undefined;
  /** If the ports lead to the server of a test: the `workerId` of its process. */
  readonly testWorker?: string | undefined;
  /** Set if `exec` wants to hear of failed tests. `worker` is the ancestor whose reports get the commands of this process. */
  readonly report?:
    | { readonly directory: string; readonly worker?: string | undefined }
    | undefined;
  readonly variables: FileVariables;
  /** The variables that the parent has added. A Node process does not need them, and removes them. */
  readonly added?: NodeJS.ProcessEnv | undefined;
}

/** The variables of `.env` files that name a server. A program outside Node gets them, because it could load them itself. */
export interface FileVariables {
  readonly values: NodeJS.ProcessEnv;
  /** The names that must stay unset, so that each package loads its own value. */
  readonly disputed: readonly string[];
  /** Whether a file defines a usual variable. A Node process then gets none of those from the run. */
  readonly hasUsual?: boolean;
}

/** For a program that may not have loaded the preload. */
export function inheritedRoutes(): Partial<Routes> {
  return JSON.parse(process.env[ROUTES_VARIABLE] || '{}');
}

/** The loopback port to which the routes lead an address. */
export function routedPort(ports: readonly PortRoute[], address: Address): number | undefined {
  const key = addressKey(address);
  return ports.find((route) => addressKey(route) === key)?.to;
}

/** Test runners set these in the processes that run test files. */
export const WORKER_VARIABLES = [
  'NODE_TEST_CONTEXT',
  'JEST_WORKER_ID',
  'VITEST_WORKER_ID',
  'MOCHA_WORKER_ID',
  'TAP_CHILD_ID',
];

/** Tells the worker of a test runner from the process that started it. Empty outside a worker. */
export function workerId(env: NodeJS.ProcessEnv): string {
  return WORKER_VARIABLES.flatMap((name) => (env[name] ? `${name}=${env[name]}` : [])).join();
}
