/** CONFIG SET of `bind`, `port` and `tls-port`: opens and closes listening sockets. Connections stay open. */
import net from 'node:net';
import { systemErrorText } from '../../persistence/strerror.js';
import { codeOf } from '../../protocol/thrown.js';
import type { ServerContext } from '../context/context.js';
import { TLS_REFUSED } from '../tls/tls.js';
import type { Listener, ListeningAddress, ListeningSocket } from './listener.js';
import { bindAddress, UNAVAILABLE_ADDRESS_CODES } from './open-ports.js';

interface WantedAddress extends ListeningAddress {
  readonly text: string;
  readonly optional: boolean;
}

/** The address of `localhost`. Other names cannot be used, as resolving them would delay the reply. */
const LOCAL_HOST = '127.0.0.1';

const NOT_BOUND = 'Failed to bind to specified addresses.';
const PORT_REFUSED = 'Unable to listen on this port. Check server logs.';

/** Rebinds the sockets whenever `bind`, `port` or `tls-port` changes. */
export function rebindOnChange(context: ServerContext, listener: Listener): void {
  const { config } = context;
  const { tls } = context.network;
  // The settings do not apply before the program has opened its ports, and in a server inside another program.
  const apply = (isConcerned: (one: ListeningAddress) => boolean, refusal: string) => {
    if (!listener.followsSettings) return listener.fixedBy;
    return rebind(context, listener, isConcerned) ? undefined : refusal;
  };
  config.onChange('bind', () => apply(() => true, NOT_BOUND));
  config.onChange('port', () => apply((one) => !one.isSecure, PORT_REFUSED));
  config.onChange('tls-port', () => {
    if (config.values.tlsPort !== 0 && tls.configure() !== null) return TLS_REFUSED;
    return apply((one) => one.isSecure, PORT_REFUSED);
  });
}

/**
 * Applies the settings to the sockets that are concerned. Returns false, with the former sockets restored, if an
 * address cannot be bound.
 */
function rebind(
  context: ServerContext,
  listener: Listener,
  isConcerned: (one: ListeningAddress) => boolean,
): boolean {
  const wanted = wantedAddresses(context).filter(isConcerned);
  const before = listener.tcpSockets.filter(isConcerned);
  const dropped = before.filter((one) => !wanted.some((other) => same(one, other)));
  for (const one of dropped) listener.unbind(one);
  const opened: ListeningSocket[] = [];
  for (const address of withoutOnce(wanted, listener.tcpSockets)) {
    try {
      if (!net.isIP(address.host)) throw Object.assign(new Error(), { code: 'ENOTFOUND' });
      opened.push(listener.bind(address));
    } catch (error) {
      warn(context, address, error);
      if (address.optional && UNAVAILABLE_ADDRESS_CODES.includes(codeOf(error))) continue;
      for (const one of opened) listener.unbind(one);
      for (const one of withoutOnce(before, listener.tcpSockets)) listener.bind(one);
      void listener.threads?.listen();
      return false;
    }
  }
  void listener.threads?.listen();
  return true;
}

function wantedAddresses(context: ServerContext): WantedAddress[] {
  const { bind, port, tlsPort } = context.config.values;
  const ports = [
    { port, isSecure: false },
    { port: tlsPort, isSecure: true },
  ].filter((one) => one.port !== 0);
  return ports.flatMap((one) =>
    bind.map((word) => {
      const { text, host, optional } = bindAddress(word);
      return { ...one, text, host: host === 'localhost' ? LOCAL_HOST : host, optional };
    }),
  );
}

function same(a: ListeningAddress, b: ListeningAddress): boolean {
  return a.host === b.host && a.port === b.port && a.isSecure === b.isSecure;
}

/** Removes each address of `present` from `all` once, so that an address listed twice in `all` is kept once. */
function withoutOnce<T extends ListeningAddress>(
  all: readonly T[],
  present: readonly ListeningAddress[],
): T[] {
  const left = [...present];
  return all.filter((one) => {
    const index = left.findIndex((other) => same(one, other));
    if (index >= 0) left.splice(index, 1);
    return index < 0;
  });
}

function warn(context: ServerContext, { text, host, port }: WantedAddress, error: unknown): void {
  const call = net.isIP(host) ? 'bind: ' : '';
  context.log.warning(
    `Warning: Could not create server TCP listening socket ${text}:${port}: ${call}${systemErrorText(error)}`,
  );
}
