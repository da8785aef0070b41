/** Finds the server processes in the containers of a project. */
import { posix } from 'node:path';
import { UNKNOWN } from '../../project/env-syntax.js';
import { imageParts, type ServerImage, serverImage, unknownVersion } from '../../project/images.js';
import { DEFAULT_PORT } from '../../redirect/address.js';
import { type ServiceContainer, WRAPPER } from './container.js';
import { linesOf, valuesOf } from './directives.js';
import type { ConfigLine } from './image-settings.js';
import { fixedPort, isPort, localAddresses, mappingsOf, range } from './ports.js';
import type { ComposeService } from './service.js';
import { CHECK_SETTINGS } from './shell.js';

export interface ComposeNode {
  readonly service: ComposeService;
  readonly container: ServiceContainer;
  /** The service that has its ports and names: itself, unless it has `network_mode: service:name`. */
  readonly network: ComposeService;
  readonly image: ServerImage;
  readonly mode: 'standalone' | 'cluster' | 'sentinel';
  readonly lines: readonly ConfigLine[];
  /** Inside the container. */
  readonly port: number;
  /** Its addresses on the host. */
  readonly local: readonly string[];
  /** The replicas per primary, if its image creates a whole cluster. */
  readonly replicas?: number;
}

const SERVER_PROGRAM = /(^|\/)(redis|valkey)(-stack)?-(server|sentinel)$/;
/** The scripts with which Bitnami's images and Redis Stack start their server. */
const BITNAMI_SCRIPT = /^(\/opt\/bitnami\/\S+)?\/run\.sh$/;
const STACK_SCRIPT = '/entrypoint.sh';
/** Commands that are followed, or that change no setting. */
const HARMLESS =
  /^(echo|printf|cat|cp|envsubst|mkdir|ch(own|mod)|touch|rm|sleep|wait|tail|sysctl|u(limit|mask)|set(?! --)|trap|true|exit|fi|done|esac|\}|\/opt\/bitnami\/\S+\/setup\.sh)( |$)/;
/** Other words are not printed, because they may be the rest of a password. */
const KEYWORD = /^(if|elif|case|for|while|until|test|\[\[?|sed|awk|eval|source|tee|cd)$/;
const SENTINEL_PORT = 26_379;
const REDIS_INSIGHT_PORT = 8001;
const BUS_OFFSET = 10_000;

/** Empty if the container runs no server. */
export function nodesOf(container: ServiceContainer, network: ComposeService): ComposeNode[] {
  const { service } = container;
  const nodes = new Map<number, ComposeNode>();
  for (const [program = '', ...args] of serverCommands(container)) {
    const image = imageOf(container, program);
    if (image.note) service.notes.add(image.note);
    const lines = linesOf(container, args, !SERVER_PROGRAM.test(program));
    const mode = modeOf(container, program, args, lines);
    const whole = mode === 'cluster' ? wholeCluster(container, lines) : undefined;
    for (const own of whole ?? [{ port: portOf(service, mode, lines) }]) {
      const local = localAddresses(network, own.port);
      if (network.text('network_mode') === 'host' && isFromVariable(service, own.port))
        service.notes.add(fixedPort(`${own.port}`, 'its variable is not in "ports"'));
      if (nodes.has(own.port))
        service.notes.add(
          `its script has several commands for one server and the first is used, ${CHECK_SETTINGS}`,
        );
      else nodes.set(own.port, { service, container, network, image, mode, lines, local, ...own });
    }
  }
  const unserved = containerPorts(service).filter(
    (port) => !nodes.has(port) && !nodes.has(port - BUS_OFFSET),
  );
  if (unserved.length > 0) {
    const more = unserved.length > 1 ? ` and ${unserved.length - 1} more` : '';
    service.notes.add(`nothing is served for its port ${unserved[0]}${more}`);
  }
  return [...nodes.values()];
}

/** Whether a variable that the service reads has the port as its value or default. */
function isFromVariable({ outsideValues, ownTexts }: ComposeService, port: number): boolean {
  const isValue = outsideValues.values().some(({ value }) => value === `${port}`);
  return isValue || ownTexts.values().some((text) => text.includes(`-${port}}`));
}

/** The program and arguments of each server. A program other than the server's own is the image's script. */
function serverCommands({ commands, image, service }: ServiceContainer): string[][] {
  const isServerImage = serverImage(image) !== undefined;
  const isImageScript = (path: string) =>
    path === '' ||
    (image.includes('bitnami') && BITNAMI_SCRIPT.test(path)) ||
    (image.includes('redis-stack') && path === STACK_SCRIPT);
  const found = commands.flatMap((words) => {
    const [first = ''] = words;
    const index = words.findIndex((word) => SERVER_PROGRAM.test(word));
    if (index === 0 || (isServerImage && isImageScript(first))) return [words];
    const isWrapped = index > 0 && isServerImage && WRAPPER.test(first);
    if (first.startsWith('--'))
      service.notes.add('options on a line of their own, which a shell does not pass on');
    else if (first.endsWith('-cli'))
      service.notes.add(`the requests that its script sends, ${CHECK_SETTINGS}`);
    else if (
      isWrapped
        ? first.endsWith('.sh')
        : !HARMLESS.test(words.join(' ').replace(/^(\/usr)?\/s?bin\//, ''))
    )
      service.notes.add(
        `${KEYWORD.test(first) ? `'${first}'` : 'a command'} in its script, ${CHECK_SETTINGS}`,
      );
    return isWrapped ? [words.slice(index)] : [];
  });
  if (found.length > 0 || !isServerImage || service.ports().length === 0) return found;
  service.notes.add('its command, so the default settings are used');
  return [['']];
}

/** Only the image's scripts load its modules. */
function imageOf({ entered, image }: ServiceContainer, program: string): ServerImage {
  const known = serverImage(image) ?? unknownVersion(posix.basename(program));
  const hasModules = known.emulate.startsWith('valkey')
    ? entered?.words[0] === program
    : !/redis-(server|sentinel)$/.test(program);
  return hasModules ? known : { ...known, modules: [] };
}

function modeOf(
  { image, service }: ServiceContainer,
  program: string,
  args: readonly string[],
  lines: readonly ConfigLine[],
): ComposeNode['mode'] {
  // An image has its mode from its script or its configuration file.
  const usesImage = !SERVER_PROGRAM.test(program) || /^[^-]/.test(args[0] ?? '');
  const name = usesImage ? imageParts(image).name : '';
  if (name.endsWith('-sentinel') || program.endsWith('-sentinel') || valuesOf(lines, 'sentinel'))
    return 'sentinel';
  if (name.endsWith('-cluster') || /^yes$/i.test(valuesOf(lines, 'cluster-enabled')?.[0] ?? ''))
    return 'cluster';
  return program === '' && lines.length === 0 && containerPorts(service)[0] === SENTINEL_PORT
    ? 'sentinel'
    : 'standalone';
}

function portOf(
  service: ComposeService,
  mode: ComposeNode['mode'],
  lines: readonly ConfigLine[],
): number {
  const given = Number(valuesOf(lines, 'port')?.[0]);
  const port = given === 0 ? Number(valuesOf(lines, 'tls-port')?.[0]) : given;
  if (isPort(port)) return port;
  if (valuesOf(lines, 'port'))
    service.notes.add('its setting port cannot be read, so check its addresses');
  const usual = mode === 'sentinel' ? SENTINEL_PORT : DEFAULT_PORT;
  // The port may be set in a file that is not part of the project.
  const published = containerPorts(service).filter((one) => one !== REDIS_INSIGHT_PORT);
  if (published[0] === undefined || published.includes(usual)) return usual;
  service.notes.add(`no setting names its port, so ${published[0]} is assumed`);
  return published[0];
}

/** The nodes of a cluster in one container: `grokzen/redis-cluster` and its like, or a loop in a script. */
function wholeCluster(
  { image, service, variables }: ServiceContainer,
  lines: readonly ConfigLine[],
): (Partial<ComposeNode> & { port: number })[] | undefined {
  if (valuesOf(lines, 'port')?.[0]?.includes(UNKNOWN)) {
    const published = containerPorts(service);
    const ports = published.filter((port) => !published.includes(port - BUS_OFFSET));
    return ports.length > 0 ? ports.map((port) => ({ port })) : undefined;
  }
  if (image.includes('bitnami') || lines.length > 0) return undefined;
  const count = (name: string, usual: number) =>
    Number(/^\d+$/.exec(variables.get(name) ?? '')?.[0] ?? usual);
  const replicas = count('SLAVES_PER_MASTER', 1);
  const first = count(
    'INITIAL_PORT',
    image.includes('grokzen') ? 7000 : (containerPorts(service)[0] ?? 7000),
  );
  const length = count('MASTERS', 3) * (1 + replicas);
  const plain = variables.get('STANDALONE') === 'true' ? 2 : count('STANDALONE', 0);
  return [
    ...range(first, length).map((port) => ({ port, replicas })),
    ...range(first + length, plain).map((port) => ({ port, mode: 'standalone' as const })),
  ];
}

function containerPorts(service: ComposeService): number[] {
  return mappingsOf(service).flatMap(({ first, last }) => range(first, last - first + 1));
}
