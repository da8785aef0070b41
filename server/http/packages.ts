/** The packages that only the HTTP port needs. The build makes one file of them, which `files.ts` loads. */
export { collectDefaultMetrics, Registry } from 'prom-client';
export { WebSocketServer } from 'ws';
