/** Upstash's REST API: who may use it, and which commands a request stands for. See docs/rest.md. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { MAX_CLIENTS, WRONG_PASSWORD } from '../../../protocol/refusals/clients.js';
import type { Request } from '../../../protocol/request.js';
import type { Server } from '../../server.js';
import { noteDenial } from '../denials.js';
import { readHost } from '../origins.js';
import type { RequestBacklog } from './backlog.js';
import { type AnswerFormat, type BatchKind, RestBatch } from './batch.js';
import { readBody } from './body.js';
import { EventStream } from './event-stream.js';
import { BadRequest, Commands, readJsonCommands, readTarget, type Target } from './request.js';
import { findToken, type TokenLogin } from './tokens.js';
import { type Exchange, errorBody, type Headers, respond } from './transport.js';

const METHODS: readonly (string | undefined)[] = ['GET', 'HEAD', 'POST', 'PUT'];
const STREAMS: readonly string[] = ['subscribe', 'psubscribe', 'monitor'];
const LISTS: ReadonlyMap<string, BatchKind> = new Map([
  ['pipeline', 'pipeline'],
  ['multi-exec', 'transaction'],
]);
const TRANSACTION_COMMANDS: readonly (string | undefined)[] = ['multi', 'exec', 'discard'];
const NO_HEADERS: Headers = {};

export interface RestPort {
  /** Whether the page of an `Origin` header may use the API. */
  allows(origin: string, host: URL): boolean;
  readonly backlog: RequestBacklog;
  /** In a test: the token that counts for a connection, if its requests have an unknown one. */
  tokenFor(socket: IncomingMessage['socket']): string | undefined;
  /** Lets the connection of an authorized request stay open, or gives it a deadline again. */
  keep(request: IncomingMessage, isKept: boolean): void;
}

export async function serveRest(
  server: Server,
  request: IncomingMessage,
  response: ServerResponse,
  options: RestPort,
): Promise<void> {
  let headers = NO_HEADERS;
  try {
    headers = corsHeaders(request, options);
    if (request.method === 'OPTIONS' && headers !== NO_HEADERS)
      return preflight(request, response, headers);
    const target = readTarget(request.url ?? '');
    authorize(server, request, target, options);
    if (!METHODS.includes(request.method)) {
      throw new BadRequest('ERR only GET, HEAD, POST and PUT are allowed', 405);
    }
    const format = formatOf(request);
    options.keep(request, true);
    const body = await readBody(request, response, server.context.config.values.protoMaxBulkLen);
    if (body === null) return;
    if (response.socket === null && !(await options.backlog.turnOf(response, body.length))) return;
    // The token may have been withdrawn meanwhile.
    run(
      { server, response, headers, ...authorize(server, request, target, options) },
      target,
      format,
      body,
    );
  } catch (error) {
    if (!(error instanceof BadRequest)) throw error;
    if (!request.complete) options.keep(request, false);
    respond(response, error.status, errorBody(error.message), headers);
  }
}

/** A browser names the page that sends a request. @throws {BadRequest} Unless that is this port's own, or listed. */
function corsHeaders({ headers, socket }: IncomingMessage, port: RestPort): Headers {
  if (headers.origin === undefined) return NO_HEADERS;
  const host = readHost(headers.host, 'encrypted' in socket);
  if (host === null || !port.allows(headers.origin, host))
    throw new BadRequest('ERR unknown origin: add it to rest-origins', 403);
  return {
    'Access-Control-Allow-Origin': headers.origin,
    'Access-Control-Expose-Headers': 'Upstash-Sync-Token',
    Vary: 'Origin',
  };
}

function preflight(request: IncomingMessage, response: ServerResponse, headers: Headers): void {
  respond(response, 200, '', {
    ...headers,
    'Access-Control-Allow-Methods': METHODS.join(', '),
    'Access-Control-Allow-Headers': request.headers['access-control-request-headers'] ?? '',
    'Access-Control-Max-Age': 600,
  });
}

/** @throws {BadRequest} A wrong token also goes to ACL LOG. */
function authorize(
  server: Server,
  { headers, socket }: IncomingMessage,
  target: Target,
  port: RestPort,
): TokenLogin {
  const sent = /^bearer +(\S+)$/i.exec(headers.authorization ?? '')?.[1] ?? target.token;
  if (sent === undefined)
    throw new BadRequest('NOAUTH a token is needed: Authorization: Bearer TOKEN', 401);
  const given = findToken(server, sent) ? sent : (port.tokenFor(socket) ?? sent);
  const found = findToken(server, given);
  const user = found && server.acl.users.get(found.user);
  if (user?.isOn) return { token: given, user };
  noteDenial(server, socket, { via: 'rest', reason: 'auth', username: found?.user ?? '' });
  throw new BadRequest(WRONG_PASSWORD.message, 401);
}

function formatOf({ headers }: IncomingMessage): AnswerFormat {
  const encoding = headers['upstash-encoding']?.toString().toLowerCase();
  const format = headers['upstash-response-format']?.toString().toLowerCase() ?? 'json';
  if (format !== 'json' && format !== 'resp2') {
    throw new BadRequest('ERR Upstash-Response-Format must be json or resp2');
  }
  if (encoding === undefined) return format;
  if (encoding === 'base64' && format === 'json') return encoding;
  throw new BadRequest('ERR Upstash-Encoding must be base64, and needs the format json');
}

function run(
  exchange: Exchange,
  { path, query }: Target,
  format: AnswerFormat,
  body: Uint8Array,
): void {
  const { server } = exchange;
  const name = path[0]?.toLowerCase() ?? '';
  const kind = (path.length === 1 && LISTS.get(name)) || 'command';
  const isStream = STREAMS.includes(name);
  const commands = new Commands(
    (request) => kind === 'transaction' && checkQueued(server, request),
  );
  if (path.length === 0 || kind !== 'command') readJsonCommands(body, kind !== 'command', commands);
  else {
    // Upstash's client sends an empty array with a subscription.
    const value = body.length === 0 || isStream ? [] : [body];
    for (const argument of [...path, ...value, ...query]) commands.addArgument(argument);
    commands.endCommand();
  }
  if (server.clients.isClosed) throw new BadRequest('ERR the server is closed', 503);
  if (
    server.listener.connections.keepsOut(
      exchange.response.req.socket.remoteAddress,
      server.clients.size,
    )
  )
    throw new BadRequest(MAX_CLIENTS.message, 503);
  if (isStream) new EventStream(exchange).start(commands);
  else new RestBatch(exchange, kind, format, commands).start();
}

/** An EXEC in the middle would let the rest run outside of the transaction. */
function checkQueued({ commands }: Server, request: Request): void {
  if (!TRANSACTION_COMMANDS.includes(commands.resolve(request)?.fullName)) return;
  throw new BadRequest('ERR MULTI, EXEC and DISCARD cannot be part of a transaction');
}
