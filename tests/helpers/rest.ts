/** Servers with the REST API, and requests to them. */
import { once } from 'node:events';
import http from 'node:http';
import { text } from 'node:stream/consumers';
import { startServer } from './server.js';

export async function startWithRest(t, options = {}) {
  const started = await startServer(t, { rest: true, ...options });
  const { url, token } = started.server.rest;
  const agent = new http.Agent({ keepAlive: true });
  t.teardown(() => agent.destroy());
  /** Begins a request. A header that is undefined is left out. */
  const open = (path, { headers = {}, ...more } = {}) => {
    const all = Object.entries({ authorization: `Bearer ${token}`, ...headers });
    const given = Object.fromEntries(all.filter(([, value]) => value !== undefined));
    const request = http.request(url + path, { method: 'POST', agent, headers: given, ...more });
    return request.on('error', () => {});
  };
  /** A body that is an array is sent as JSON. */
  const send = (path, body: string | Uint8Array | unknown[] = '', more = {}) =>
    answerTo(open(path, more).end(Array.isArray(body) ? JSON.stringify(body) : body));
  const run = async (...words) => JSON.parse((await send('/', words)).body);
  return { ...started, open, send, run };
}

export async function answerTo(request) {
  const [response] = await once(request, 'response');
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}
