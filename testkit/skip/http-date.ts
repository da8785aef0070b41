/** Makes the `Date` header of this thread's HTTP servers follow another clock. Node takes it from a copy of the real class. */
import channels from 'node:diagnostics_channel';
import { ReplacedMethod } from '../../redirect/replaced-method.js';

interface Response {
  sendDate: boolean;
  _header: string;
}

type Headers = Record<string, unknown> | unknown[] | undefined;

/** The methods of an HTTP/2 stream, each with the position of its headers. The options follow them. */
const RESPONDERS = { respond: 0, respondWithFD: 1, respondWithFile: 1 };

/** The hooks are installed at the first request, so that other tests need not load HTTP. @returns A function that removes them. */
export function followHttpDate(dateText: () => string): () => void {
  const methods: ReplacedMethod[] = [];
  const install = (...args: ConstructorParameters<typeof ReplacedMethod>): void => {
    methods.push(new ReplacedMethod(...args));
    methods.at(-1)?.install();
  };
  const storeHeader = (self: unknown, args: unknown[], original: never): unknown => {
    const response = self as Response;
    if (!response.sendDate) return undefined;
    response.sendDate = false;
    try {
      Reflect.apply(original, response, args);
    } finally {
      response.sendDate = true;
    }
    if (!/\r\ndate:/i.test(response._header))
      response._header = response._header.replace(
        /\r\n(?=Connection: |\r\n)/,
        `\r\nDate: ${dateText()}\r\n`,
      );
    return true;
  };
  const respond = (at: number) => (_: unknown, args: unknown[]) => {
    const [headers, options] = args.slice(at) as [Headers, { sendDate?: boolean } | undefined];
    if (!(options?.sendDate ?? true)) return;
    const isList = Array.isArray(headers);
    const names = isList ? headers.filter((_, i) => i % 2 === 0) : Object.keys(headers ?? {});
    if (names.some((name) => /^date$/i.test(`${name}`))) return;
    args[at] = isList ? [...headers, 'date', dateText()] : { ...headers, date: dateText() };
  };
  const listeners = {
    'http.server.response.created': () => {
      channels.unsubscribe(
        'http.server.response.created',
        listeners['http.server.response.created'],
      );
      const { OutgoingMessage } = process.getBuiltinModule('node:http');
      install(OutgoingMessage.prototype, '_storeHeader', storeHeader);
    },
    'http2.server.stream.created': (message: unknown) => {
      channels.unsubscribe('http2.server.stream.created', listeners['http2.server.stream.created']);
      const owner = Object.getPrototypeOf((message as { stream: object }).stream);
      for (const [name, at] of Object.entries(RESPONDERS)) install(owner, name, respond(at));
    },
  };
  for (const [name, listener] of Object.entries(listeners)) channels.subscribe(name, listener);
  return () => {
    for (const [name, listener] of Object.entries(listeners)) channels.unsubscribe(name, listener);
    for (const method of methods) method.restore();
  };
}
