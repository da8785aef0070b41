/** Recognizes the clients of Valkey by the first bytes that they write, whatever address they connect to. */
import { subscribe } from 'node:diagnostics_channel';
import { Socket } from 'node:net';
import type { Address } from './address.js';
import { ReplacedMethod } from './replaced-method.js';
import { validAddress } from './variables.js';

/** An array of bulk strings, as client libraries send, or the start of one. */
const RESP = /^\*(\d+(\r(\n(\$|$)|$)|$)|$)/;
/** Inline commands look like the lines of other protocols, so only those count that change something. */
const INLINE_WRITE = new RegExp(
  `^(?:${[
    'flush(all|db)|shutdown|swapdb|multi|config|acl|debug|cluster|function|script|eval(sha)?|fcall',
    'replicaof|slaveof|failover|del(ex|ifeq)?|unlink|rename(nx)?|move|copy|restore(-asking)?|migrate|sort|publish',
    'h?p?expire(at)?|h?persist|append|(incr|decr)(ex)?|h?get(del|set|ex)|bit(op|field)|pf(add|merge|debug)|phpathdel',
    String.raw`geo(add|radius\w*)|x(group|ack\w*|nack|claim|autoclaim|readgroup|setid)|\w+store|(json|ft|ts|bf)\.\w+`,
    String.raw`[bhlmprsxz]{0,3}(set|add|push|pop|rem|del|trim|move|insert|(in|de)crby)(n?e?x|range\w*|bit|min|max|float|lpush)?`,
  ].join('|')})(?:\\s|$)`,
  'i',
);
/** The lines of HTTP and of memcached that begin with the same words. */
const OTHER_LINE = /^(\S+ \S+ HTTP\/|(set|add|append) \S+ \d+ \d+ \d+|(incr|decr) \S+ \d+)/i;
/** Upstash's clients name themselves, or ask for what only its Redis has. */
const REST_HEADER =
  /^upstash-(encoding:|sync-token:|telemetry-sdk:.*@(upstash\/redis|vercel\/kv))/im;
const REST = new RegExp(
  String.raw`^[A-Z]+ \S+ HTTP\/1.*\r\n(.+\r\n)*?${REST_HEADER.source.slice(1)}`,
  'i',
);
/** A request to a proxy names the host that it is for. */
const PROXIED = /^(?:CONNECT (\S+)|[A-Z]+ (https?:\/\/\S+)) HTTP\//;
/** The start of an inline command that changes nothing. */
const INLINE_READ = [
  'ping|auth|hello|select|info|client|echo|time|role|command|watch|keys|randomkey|exists|type|p?ttl|dump|touch|object|memory',
  String.raw`dbsize|substr|lcs|bit|pfcount|geo|ph|h?p?expiretime|hp?ttl|[blhsxz]?(m?get(?! \S+ HTTP)|scan|(str)?len)`,
  '[hlsxz](rev)?(card|count|diff|exists|index|info|inter|keys|lexcount|m?ismember|members|m?score|pending|pos|ran[dgk]|read|union|vals)',
  'clusterscan|sort_ro|eval(sha)?_ro|fcall_ro|lolwut',
].join('|');
/** What may come before a request: the handshake of a proxy, or inline commands that change nothing. */
const PREAMBLE = new RegExp(
  String.raw`^(CONNECT \S+ HTTP[\s\S]*?\r\n\r\n|PROXY .*\r\n|(?!${INLINE_WRITE.source.slice(1)})(${INLINE_READ}).*\r?\n)*`,
  'i',
);
/** The first byte of each message of SOCKS. */
const SOCKS_VERSIONS = [1, 4, 5];
const INSPECTED_BYTES = 2048;
const INSPECTED_CHUNKS = 16;

type Chunk = string | Uint8Array;
type Done = (error: Error) => void;
/** Returns the error with which to refuse a request; undefined to let it pass. `target` is the host behind a proxy. */
type Judge = (socket: Socket, target: Address | undefined) => Error | undefined;
/** The same for an HTTP request to this address. `isRest`: it comes from a client of the REST API. */
type HttpJudge = (address: Address, socket: Socket, isRest: boolean) => Error | undefined;

/** What `fetch`, and any other copy of undici, publishes before it writes a request. */
interface HttpRequest {
  readonly request: { readonly origin: unknown; readonly path: string; readonly headers: unknown };
  readonly socket: Socket;
}

/** What the start of a write says about its socket. */
export function verdictOn(written: string): 'request' | 'other' | 'undecided' {
  const start = written.replace(PREAMBLE, '');
  if (start === '' || SOCKS_VERSIONS.includes(start.charCodeAt(0))) return 'undecided';
  const isInline = INLINE_WRITE.test(start) && !OTHER_LINE.test(start);
  return isInline || RESP.test(start) || REST.test(start) ? 'request' : 'other';
}

export class RequestGuard {
  /** The client sockets whose protocol is not known yet. */
  private readonly unchecked = new WeakMap<Socket, Judge>();
  /** The hosts to which sockets have asked a proxy for a tunnel. */
  private readonly targets = new WeakMap<Socket, Address>();
  private readonly judgeHttp: HttpJudge;

  constructor(judgeHttp: HttpJudge) {
    this.judgeHttp = judgeHttp;
    // The bytes of HTTP/2 neither pass `_write` nor show the headers.
    subscribe('undici:client:sendHeaders', (message) => {
      const { request, socket } = message as HttpRequest;
      const address = validAddress(
        request.path.startsWith('/') ? String(request.origin) : request.path,
      );
      const headers = [request.headers].flat(2).map((part, i) => `${part}${i % 2 ? '\n' : ':'}`);
      const error = address && judgeHttp(address, socket, REST_HEADER.test(headers.join('')));
      if (error) socket.destroy(error);
    });
    new ReplacedMethod(Socket.prototype, '_write', (socket, [chunk, , done]) =>
      this.refuse(socket as Socket, [{ chunk: chunk as Chunk }], done as Done),
    ).install();
    new ReplacedMethod(Socket.prototype, '_writev', (socket, [chunks, done]) =>
      this.refuse(socket as Socket, chunks as { chunk: Chunk }[], done as Done),
    ).install();
  }

  watch(socket: Socket, judge: Judge): void {
    this.unchecked.set(socket, judge);
  }

  /** @returns True if the write has failed; undefined to let it proceed. */
  private refuse(
    socket: Socket,
    chunks: readonly { chunk: Chunk }[],
    done: Done,
  ): true | undefined {
    // A TLS socket may wrap one that was connected before.
    const connected = (socket as { _parent?: Socket | null })._parent ?? socket;
    const judge = this.unchecked.get(socket) ?? this.unchecked.get(connected);
    if (judge === undefined) return undefined;
    const text = chunks.slice(0, INSPECTED_CHUNKS).map(startOf).join('');
    const verdict = verdictOn(text);
    const proxied = validAddress(PROXIED.exec(text)?.slice(1).join('') ?? '');
    if (proxied) this.targets.set(connected, proxied);
    if (verdict !== 'undecided') for (const one of [socket, connected]) this.unchecked.delete(one);
    const error =
      (proxied && this.judgeHttp(proxied, socket, false)) ??
      (verdict === 'request' ? judge(socket, this.targets.get(connected)) : undefined);
    if (error === undefined) return undefined;
    done(error);
    return true;
  }
}

function startOf({ chunk }: { chunk: Chunk }): string {
  return typeof chunk === 'string'
    ? chunk.slice(0, INSPECTED_BYTES)
    : String.fromCharCode(...chunk.subarray(0, INSPECTED_BYTES));
}
