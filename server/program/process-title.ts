/** The process title in `ps` and `top`, made from `proc-title-template`. */

import type { Config } from '../config/config.js';
import { BAD_TITLE_TEMPLATE, fillTitle } from '../config/parameters/checks.js';

/** The sources of the template's variables. */
export interface TitleParts {
  /** The name of the program. */
  readonly title: string;
  readonly config: Config;
  readonly isSentinel?: boolean;
}

/**
 * Sets the process title, now and whenever the template changes.
 *
 * As in Valkey, other changes do not update it: a new port appears only when the template is set again. The
 * system cuts a title that is longer than the command line of the process.
 *
 * @param setTitle - Called with the title, as text.
 */
export function followTitleTemplate(parts: TitleParts, setTitle: (title: string) => void): void {
  const { config } = parts;
  if (!config.values.setProcTitle) return;
  const update = () => setTitle(Buffer.from(processTitle(parts), 'latin1').toString());
  config.onChange('proc-title-template', () => {
    // The title must not be empty, even if the program's name is.
    if (processTitle({ ...parts, title: '' }) === '') return BAD_TITLE_TEMPLATE;
    update();
    return undefined;
  });
  update();
}

/** The title, as a byte string without trailing blanks. */
function processTitle({ title, config, isSentinel }: TitleParts): string {
  const { values } = config;
  const mode = isSentinel ? '[sentinel]' : '';
  const words: Readonly<Record<string, string>> = {
    title,
    'listen-addr': listenAddress(config),
    'server-mode': values.clusterEnabled ? '[cluster]' : mode,
    port: String(values.port),
    'tls-port': String(values.tlsPort),
    unixsocket: values.unixsocket ?? '',
    'config-file': config.file ?? '',
  };
  return fillTitle(values.procTitleTemplate, (name) => words[name] ?? '');
}

function listenAddress({ values }: Config): string {
  const port = values.port || values.tlsPort;
  if (port === 0 && values.unixsocket) return `unixsocket:${values.unixsocket}`;
  return `${values.bind[0] ?? '*'}:${port}`;
}
