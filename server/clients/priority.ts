/** `priority-subnets` and `maxclients-reserved`: connections that stay free for an operator's addresses. */
import { BlockList, isIPv6 } from 'node:net';
import type { Config } from '../config/config.js';
import type { Client } from './state/client.js';

const familyOf = (ip: string): 'ipv4' | 'ipv6' => (isIPv6(ip) ? 'ipv6' : 'ipv4');

export class PriorityClients {
  /** Clients that were in such a subnet when they connected. */
  count = 0;
  private readonly config: Config;
  private parsed: { readonly setting: string; readonly subnets: BlockList } | null = null;

  constructor(config: Config) {
    this.config = config;
  }

  includes(ip: string): boolean {
    const setting = this.config.values.prioritySubnets;
    if (setting === '') return false;
    if (this.parsed?.setting !== setting) this.parsed = { setting, subnets: subnetsIn(setting) };
    return this.parsed.subnets.check(ip, familyOf(ip));
  }

  /** Whether a client from this address must stay out, because the connections that are left are reserved. */
  keepsOut(ip: string, connections: number): boolean {
    const { maxclients, maxclientsReserved, prioritySubnets } = this.config.values;
    if (maxclientsReserved === 0 || prioritySubnets === '') return false;
    return connections - this.count >= maxclients - maxclientsReserved && !this.includes(ip);
  }

  add(client: Client): void {
    // To ask for the address may cost a system call.
    if (this.config.values.prioritySubnets === '') return;
    const ip = client.transport?.remoteAddress.replace(/^\[|\]?:\d+$/g, '') ?? '';
    client.isPrioritized = this.includes(ip);
    if (client.isPrioritized) this.count++;
  }

  remove(client: Client): void {
    if (client.isPrioritized) this.count--;
    client.isPrioritized = false;
  }
}

function subnetsIn(setting: string): BlockList {
  const subnets = new BlockList();
  for (const [, ip = '', bits] of setting.matchAll(/([^/, ]+)(?:\/(\d+))?/g)) {
    if (bits === undefined) subnets.addAddress(ip, familyOf(ip));
    else subnets.addSubnet(ip, Number(bits), familyOf(ip));
  }
  return subnets;
}
