/** What a suite has asked of a container before it starts. */
import type { Readable } from 'node:stream';
import type { ServerOptions } from '../../api/index.js';
import type {
  ContainerContent,
  ContainerFile,
  ContainerMount,
  ContainerTexts,
  ExposedPort,
} from '../../api/testcontainers.js';

/** A method replaces a field and never changes its value, so a shallow copy is independent. */
export interface ContainerDefinition {
  image: string;
  /** Whose class it is. */
  product: 'redis' | 'valkey';
  command: readonly string[];
  environment: ContainerTexts;
  labels: ContainerTexts;
  ports: readonly ExposedPort[];
  copies: readonly (ContainerFile | ContainerContent)[];
  mounts: readonly ContainerMount[];
  tmpFs: readonly string[];
  workingDir: string;
  /** These four are empty if they are not set. */
  initialData: string;
  persistence: string;
  password: string;
  username: string;
  /** Whether `start` waits for the server's message that it is ready. */
  waitsForLog: boolean;
  isRemovedAtStop: boolean;
  isReused: boolean;
  clock?: ServerOptions['clock'];
  hostname?: string;
  logConsumer?: (stream: Readable) => unknown;
  name?: string;
}

/** @param what - A method, or a feature of containers. */
export function unsupported(what: string, alternative: string): Error {
  return new Error(`valkey-ts/testcontainers does not support ${what}. ${alternative}.`);
}

export const NO_NETWORK =
  "The server is in no Docker network. Connect to getHost() and getPort(); for other containers, call testcontainers' exposeHostPorts";
