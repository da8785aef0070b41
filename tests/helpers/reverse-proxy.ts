/** A reverse proxy for HTTP and WebSockets, in front of a port of 127.0.0.1. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import net from 'node:net';
import type { Test } from 'tap';
import type { CertificateFiles } from './certificates.js';

interface ProxyOptions {
  /** The only path that it serves, and removes from requests. */
  readonly prefix?: string;
  /** With these, it terminates TLS. */
  readonly tls?: CertificateFiles;
  /** Whether `Host` names the server behind it, as by default in nginx. */
  readonly replacesHost?: boolean;
}

/** Set `target` to the port behind it. The next reply on a WebSocket that matches `cutAt` is lost, with its connection. */
export async function startProxy(t: Test, { prefix = '', replacesHost, tls }: ProxyOptions = {}) {
  const proxy = { port: 0, target: 0, cutAt: null as RegExp | null };
  const server = tls
    ? https.createServer({ cert: readFileSync(tls.cert), key: readFileSync(tls.key) })
    : http.createServer();
  const sockets = new Set<net.Socket>();
  const forwarded = ({ headers, url = '' }: IncomingMessage) => ({
    path: url.startsWith(prefix) ? url.slice(prefix.length) || '/' : '/not-forwarded',
    headers: { ...headers, ...(replacesHost && { host: `127.0.0.1:${proxy.target}` }) },
  });
  server.on('connection', (socket) => sockets.add(socket));
  server.on('request', (request, response) => {
    const options = { host: '127.0.0.1', port: proxy.target, agent: false, ...forwarded(request) };
    http
      .get(options, (answer) => answer.pipe(response.writeHead(answer.statusCode, answer.headers)))
      .on('error', () => response.destroy());
  });
  server.on('upgrade', (request, socket) => {
    const { headers, path } = forwarded(request);
    const lines = Object.entries(headers).map((pair) => `${pair.join(': ')}\r\n`);
    const upstream = net.connect({ host: '127.0.0.1', port: proxy.target, noDelay: true });
    upstream.write(`GET ${path} HTTP/1.1\r\n${lines.join('')}\r\n`);
    socket.pipe(upstream);
    upstream.on('data', (bytes) => {
      if (!proxy.cutAt?.test(bytes.toString('latin1'))) return void socket.write(bytes);
      proxy.cutAt = null;
      upstream.destroy();
    });
    upstream.on('error', () => {}).on('close', () => socket.end());
    socket.on('error', () => {}).on('close', () => upstream.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  proxy.port = (server.address() as net.AddressInfo).port;
  return proxy;
}
