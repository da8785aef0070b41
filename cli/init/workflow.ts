/** Rewrites the `services` of a GitHub workflow as those of a Compose file. */

import { UNKNOWN } from '../../project/env-syntax.js';
import { countText } from '../../project/small-files.js';
import { CHECK_SETTINGS, splitCommand } from './shell.js';
import { asList, asMap, type YamlMap } from './yaml-file.js';

interface WorkflowService {
  readonly value: YamlMap;
  readonly notes: string[];
}

/** The keys of Compose for the options of `docker create`. */
const OPTIONS: ReadonlyMap<string, string> = new Map([
  ['--entrypoint', 'entrypoint'],
  ['--name', 'container_name'],
  ['--hostname', 'hostname'],
  ['--env', 'environment'],
  ['-e', 'environment'],
  ['--publish', 'ports'],
  ['-p', 'ports'],
]);
const WITHOUT_EFFECT =
  /^(-[it]+|--(health-\S+|cpus|init|interactive|memory|no-healthcheck|privileged|restart|rm|sysctl|tmpfs|tty|ulimit|user))$/;

/** Jobs run on separate machines, so the first job that has a name defines it. */
export function workflowServices(workflow: YamlMap): Map<string, WorkflowService> {
  const services = new Map<string, WorkflowService>();
  for (const [id, job] of Object.entries(asMap(workflow.jobs))) {
    for (const [name, given] of Object.entries(asMap(asMap(job).services))) {
      const service = serviceOf(given, asMap(job), workflow);
      const first = services.getOrInsert(name, service);
      if (first !== service && JSON.stringify(first.value) !== JSON.stringify(service.value))
        first.notes.push(`its other definition in the job ${id}`);
    }
  }
  return services;
}

function serviceOf(given: unknown, job: YamlMap, workflow: YamlMap): WorkflowService {
  const notes: string[] = [];
  const matrix = asMap(asMap(job.strategy).matrix);
  const contexts = { env: { ...asMap(workflow.env), ...asMap(job.env) }, matrix };
  const evaluate = (expression: string) => {
    const [context, key = '', ...keys] = expression.trim().split('.');
    const included =
      context === 'matrix' ? asList(matrix.include).map((one) => asMap(one)[key]) : [];
    const all = [...asList(asMap(asMap(contexts)[context as string])[key]), ...included];
    const first = keys.reduce((outer, inner) => asMap(outer)[inner], all.find(Boolean));
    if (typeof first === 'string' && !first.includes('${{')) {
      if (all.length > 1) notes.push(`only the first value of matrix.${key} is used`);
      return first;
    }
    notes.push(`an expression that only GitHub can evaluate, ${CHECK_SETTINGS}`);
    return UNKNOWN;
  };
  // A workflow has none of Compose's variables.
  const textOf = (value: unknown) => {
    const text = typeof value === 'string' ? value : '';
    const result = text.replace(/\$\{\{(.*?)(?:\}\}|$)/gs, (_, expression) => evaluate(expression));
    countText(text.length + result.length);
    return result.replaceAll('$', () => '$$');
  };
  const { command, entrypoint, env, image = given, options, ports, volumes } = asMap(given);
  const value: Record<string, string | string[]> = {
    image: textOf(image),
    ports: asList(ports).map(textOf),
    volumes: asList(volumes).map(textOf),
    environment: Object.entries(asMap(env)).map(([name, text]) => `${name}=${textOf(text)}`),
    ...(typeof command === 'string' && { command: splitCommand(textOf(command)) }),
    ...(typeof entrypoint === 'string' && { entrypoint: textOf(entrypoint) }),
  };
  const words = splitCommand(textOf(options));
  while (words.length > 0) {
    const word = (words.shift() as string).replace(/^-[ep](?=[^=])/, '$&=');
    // A switch is followed by the next option.
    const takeValue = (): string => (words[0]?.startsWith('-') ? '' : (words.shift() ?? ''));
    const [option = '', text = takeValue()] = word.split(/=(.*)/s);
    const key = OPTIONS.get(option);
    if (key) value[key] = Array.isArray(value[key]) ? [...value[key], text] : text;
    else if (!WITHOUT_EFFECT.test(option)) notes.push(`some of its options, ${CHECK_SETTINGS}`);
  }
  if (asList(job.steps).some((step) => /config set|acl setuser/i.test(`${asMap(step).run}`)))
    notes.push(`the requests that its job's steps send, ${CHECK_SETTINGS}`);
  return { value, notes };
}
