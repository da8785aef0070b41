/** Turns the image, the command and the files of a container into the plan of its server. */

import type { StartupPlan } from '../../in-process/plan.js';
import { planOfFile } from '../../in-process/plan.js';
import { readTextFile } from '../../persistence/text-file.js';
import { imageParts, isUsualTag, type ServerImage, serverImage } from '../../project/images.js';
import { byteString, fromByteString } from '../../protocol/bytes/bytes.js';
import { DEFAULT_PORT } from '../../redirect/address.js';
import { VERSION } from '../../runtime/version.js';
import { Config } from '../../server/config/config.js';
import { loadConfiguration } from '../../server/config/file.js';
import { DATA_NAMES } from '../../server/config/file-path.js';
import { builtInNamed } from '../../server/config/module-names.js';
import { type ContainerDefinition, unsupported } from './definition.js';
import type { ContainerFiles } from './files.js';

/** Those on Docker Hub, without a digest. */
const OFFICIAL_IMAGE = /^(docker\.io\/)?((library\/)?redis|valkey\/valkey):[^@]*$/;
const SERVER_PROGRAM = /(^|\/)(redis|valkey|redis-stack)-server$/;
/** Parameters that concern only the process in the container. */
const OF_PROCESS = /^(bind|daemonize|logfile|pidfile|protected-mode|supervised|syslog-.*)$/;
const INPUT_FILE = /^(aclfile|tls-.*-(file|dir))$/;
const STACK_FILE = '/redis-stack.conf';
const LOOPBACK_ONLY = /^(-?(127\.\S+|::1|localhost)( |$))+$/;
const USE_TOPOLOGY = "Use createCluster, createSentinel or the option replicaOf of 'valkey-ts'";

/** Reports a difference from the real container. */
type Warn = (text: string) => void;

export interface ContainerPlan {
  readonly plan: StartupPlan;
  /** The ports in the container; 0 if the server has no such port. */
  readonly ports: { readonly plain: number; readonly tls: number };
  /** Whether the configuration turns protected mode on. The images have it off. */
  readonly isProtected: boolean;
}

/** Keeps the container's ports and paths from being taken for those of this machine. */
class ContainerConfig extends Config {
  readonly ports = { plain: DEFAULT_PORT, tls: 0 };
  readonly ofProcess = new Map<string, string>();
  private readonly files: ContainerFiles;

  constructor(files: ContainerFiles) {
    super();
    this.files = files;
    this.moveData(files.directory);
  }

  override load(...[name, words]: Parameters<Config['load']>): void {
    const { files } = this;
    const path = words.length === 1 ? fromByteString(words[0] as string) : '';
    if (OF_PROCESS.test(name)) return void this.ofProcess.set(name, words.join(' ').toLowerCase());
    if (name === 'unixsocket' && path) throw unsupported(name, 'Connect to getPort()');
    if (name === 'dir' && path) {
      files.directory = files.absolute(path);
      return this.moveData(files.directory);
    }
    super.load(name, INPUT_FILE.test(name) && path ? [byteString(files.find(path))] : words);
    if (name !== 'port' && name !== 'tls-port') return;
    this.ports[name === 'port' ? 'plain' : 'tls'] = Number(this.text(name));
    this.override(name, this.parameterOf(name).default);
  }
}

/** @throws {Error} When the image or the configuration is invalid, or cannot be honoured. */
export async function containerPlan(
  definition: ContainerDefinition,
  files: ContainerFiles,
  warn: Warn,
): Promise<ContainerPlan> {
  const { emulate, modules, note } = imageOf(definition.image);
  if (note !== undefined) warn(`A container of ${definition.image}: ${note}`);
  const config = new ContainerConfig(files);
  config.override('emulate', emulate);
  const args = argumentsOf(definition, files, warn).map(byteString);
  const { directives, parameters, shardLines } = loadConfiguration(config, args, {
    version: VERSION,
    texts: Object.assign(new Map(), { get: (path: string) => configurationAt(path, files) }),
    readStdin() {
      throw unsupported('a configuration on standard input', 'Use withCopyContentToContainer');
    },
  });
  const { clusterEnabled, replicaof } = config.values;
  if (clusterEnabled || replicaof !== '' || Object.keys(shardLines).length > 0)
    throw unsupported('replicas and clusters', USE_TOPOLOGY);
  const [foreign] = directives.loadmodule.find(([path = '']) => !builtInNamed(path)) ?? [];
  if (foreign !== undefined)
    throw unsupported(`the module ${foreign}`, 'Keep a real container for C modules');
  checkReachable(config, definition);
  const aofDirectory = config.values.appendonly ? config.path('appenddirname') : undefined;
  if (aofDirectory !== undefined && files.isReadOnly(aofDirectory))
    throw new Error(
      `The server cannot append to ${files.absolute(aofDirectory)}: it is read-only.`,
    );
  files.gather(
    DATA_NAMES.map((name) => config.path(name)),
    aofDirectory,
  );
  const isTemporary = !files.isShared('.');
  const sourceDir = isTemporary && files.has('.') ? files.hostPath('.') : undefined;
  config.moveData(files.hostPath('.'));
  const settings = { config, isTemporary, parameters, sourceDir };
  const plan = await planOfFile({ modules }, settings, directives);
  return {
    plan,
    ports: config.ports,
    isProtected: config.ofProcess.get('protected-mode') === 'yes',
  };
}

/** @throws {Error} When a real container would end, never count as ready, or accept no client of the suite. */
function checkReachable(
  { ofProcess, values }: ContainerConfig,
  { waitsForLog }: ContainerDefinition,
): void {
  if (ofProcess.get('daemonize') === 'yes')
    throw new Error('A container ends when its server detaches. Set daemonize no.');
  if (LOOPBACK_ONLY.test(ofProcess.get('bind') ?? ''))
    throw new Error('No client outside a container reaches its loopback address. Remove bind.');
  const hasLogFile = !/^(\/dev\/std(out|err)|\/proc\/\w+\/fd\/[12]|)$/.test(
    ofProcess.get('logfile') ?? '',
  );
  if (waitsForLog && (hasLogFile || /warning|nothing/.test(values.loglevel)))
    throw new Error(
      `testcontainers waits for the message "Ready to accept connections", which ${hasLogFile ? 'logfile' : 'loglevel'} hides. Remove that setting, or use withWaitStrategy.`,
    );
}

function imageOf(image: string): ServerImage {
  const { name, tag } = imageParts(image);
  const found = serverImage(image);
  if (found === undefined)
    throw unsupported(
      `the image ${image}`,
      'Use redis, redis/redis-stack-server, valkey/valkey or valkey/valkey-bundle',
    );
  if (/-(cluster|sentinel)$/.test(name)) throw unsupported(`the image ${image}`, USE_TOPOLOGY);
  if (OFFICIAL_IMAGE.test(image) && !isUsualTag(tag))
    throw new Error(`The image ${name} has no tag ${tag}. Use a version, or latest.`);
  return found;
}

/** The arguments of the server: those of the command, of the image's variables, and of the other methods. */
function argumentsOf(definition: ContainerDefinition, files: ContainerFiles, warn: Warn): string[] {
  const { command, image, password, persistence, product, username } = definition;
  const [program = ''] = command;
  const hasProgram = SERVER_PROGRAM.test(program);
  if (command.length > 0 && !hasProgram && !/^-|\.conf$/.test(program))
    throw unsupported(
      `the command ${program.split(' ')[0]}`,
      "Give withCommand the server and its arguments as separate words, such as ['redis-server', '--maxmemory', '1mb']",
    );
  if (product === 'valkey') checkProgram(image, 'valkey-server');
  checkProgram(image, program);
  if (username !== '' && password === '') throw new Error('withUsername needs withPassword.');
  const isStack = imageParts(image).name.startsWith('redis-stack');
  if (command.length > 0 && (isStack || product === 'valkey'))
    warn(
      `withCommand has no effect on ${isStack ? 'Redis Stack' : 'a ValkeyContainer'} in testcontainers, unlike here`,
    );
  const flags = flagsInVariables(definition)?.match(/\S+/g) ?? [];
  // Each is read as a line of configuration, as in testcontainers: a blank or a quote in the password can break it.
  const ofMethods = [
    password && `--requirepass ${product === 'valkey' ? `"${password}"` : password}`,
    username && `--user "${username}" on >${password} ~* +@all`,
    ...(persistence && ['--save 1 1', '--appendonly yes']),
  ].filter(Boolean);
  return [
    ...(isStack && command.length === 0 && files.has(STACK_FILE) ? [STACK_FILE] : []),
    ...command.slice(hasProgram ? 1 : 0),
    ...(isStack
      ? ['--protected-mode no', '--daemonize no', ...flags, ...ofMethods]
      : [...ofMethods, ...flags]),
  ];
}

/** Valkey's images also have their programs under the names of Redis. @throws {Error} In the reverse case. */
export function checkProgram(image: string, program: string): void {
  if (/(^|\/)valkey-/.test(program) && !imageParts(image).name.startsWith('valkey'))
    throw new Error(`The image ${image} has no program ${program}.`);
}

/** Other variables mean nothing to the server in a container either. */
function flagsInVariables({ environment, image }: ContainerDefinition): string | undefined {
  const { name } = imageParts(image);
  const isStack = name.startsWith('redis-stack');
  const isRead = (variable: string): boolean =>
    image.includes('bitnami')
      ? /^(REDIS|VALKEY)_/.test(variable)
      : isStack && /^REDIS([A-Z]+_ARGS|_DATA_DIR)$/.test(variable);
  const variable = Object.keys(environment).find(isRead);
  if (variable !== undefined)
    throw unsupported(`the variable ${variable}`, 'Use withPassword or withCommand');
  if (isStack) return environment.REDIS_ARGS;
  return name.startsWith('valkey') ? environment.VALKEY_EXTRA_FLAGS : undefined;
}

function configurationAt(path: string, files: ContainerFiles): string {
  const text = readTextFile(files.find(path));
  // The reader would search this machine.
  if (/^\s*include\s.*[*?[]/im.test(text))
    throw unsupported('include with a pattern', 'Name each file');
  return text;
}
