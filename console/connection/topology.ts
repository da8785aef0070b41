/** The primaries and their replicas, as a cluster, a Sentinel or a single server knows them. */
import { type InfoFields, infoFields, infoRecords } from '../../protocol/info-fields.js';
import type { ClusterNodeInfo } from '../data/cluster-nodes.js';
import { count, counted, short, size } from '../data/format.js';
import { errorIn, fieldsOf, listOf, type Reply, withoutErrors } from '../data/replies.js';
import { textOf } from '../data/text.js';
import { NO_ANSWER } from './channel.js';
import { PATIENCE_MS, pause, type ServerNode, type Session } from './session.js';

export interface Member {
  readonly address: string;
  readonly role: 'primary' | 'replica' | 'sentinel';
  readonly state: string;
  readonly health: 'good' | 'warn' | 'bad' | 'plain';
  /** Short phrases. */
  readonly details: readonly string[];
  /** The node's console, if the page can reach it. */
  readonly node?: ServerNode | undefined;
}

export interface NodeGroup {
  readonly title: string;
  readonly note: string;
  readonly slots: ClusterNodeInfo['slots'];
  /** The primary first. */
  readonly members: readonly Member[];
}

export function readTopology(session: Session): Promise<NodeGroup[]> {
  if (session.mode === 'cluster') return ofCluster(session);
  return session.mode === 'sentinel' ? ofSentinel(session.home) : ofServer(session.home);
}

async function infoOf({ main }: ServerNode): Promise<InfoFields> {
  const sections = ['server', 'memory', 'stats', 'replication', 'keyspace'];
  return infoFields(`${await main.call('INFO', ...sections)}`);
}

function loadOf(info: InfoFields): string[] {
  const keys = infoRecords(info, /^db(\d+)$/).reduce((sum, [, db]) => sum + Number(db.keys), 0);
  const rate = Number(info.get('instantaneous_ops_per_sec'));
  return [counted(keys, 'key'), size(Number(info.get('used_memory'))), `${short(rate)} commands/s`];
}

const lagText = (bytes: number) => `lag ${size(Math.max(0, bytes))}`;

async function ofServer(node: ServerNode): Promise<NodeGroup[]> {
  const info = await infoOf(node);
  const isReplica = info.has('master_host');
  const isLinked = info.get('master_link_status') === 'up';
  const offset = Number(info.get('master_repl_offset'));
  const self: Member = {
    address: `${location.hostname}:${info.get('tcp_port')}`,
    role: isReplica ? 'replica' : 'primary',
    state:
      isReplica && !isLinked
        ? info.get('master_sync_in_progress') === '1'
          ? 'syncing'
          : 'no link'
        : 'up',
    health: isReplica && !isLinked ? 'warn' : 'good',
    details: ['this server', ...loadOf(info)],
  };
  const primary: Member = {
    address: `${info.get('master_host')}:${info.get('master_port')}`,
    role: 'primary',
    state: isLinked ? 'up' : 'unknown',
    health: isLinked ? 'good' : 'plain',
    details: isLinked ? [`last heard ${info.get('master_last_io_seconds_ago')} s ago`] : [],
  };
  const replicas = infoRecords(info, /^slave(\d+)$/).map(
    ([, replica]): Member => ({
      address: `${replica.ip}:${replica.port}`,
      role: 'replica',
      state: replica.state === 'online' ? 'up' : 'syncing',
      health: replica.state === 'online' ? 'good' : 'warn',
      details: [lagText(offset - Number(replica.offset)), `last heard ${replica.lag} s ago`],
    }),
  );
  const members = [...(isReplica ? [primary] : []), self, ...replicas];
  return [{ title: 'Replication', note: `offset ${count(offset)}`, slots: [], members }];
}

async function ofCluster(session: Session): Promise<NodeGroup[]> {
  const nodes = await session.readMembers();
  const late = () => pause(PATIENCE_MS).then(() => Promise.reject(new Error(NO_ANSWER)));
  const infos = new Map<string, InfoFields>();
  const errors = new Map<string, Error>();
  const ask = async ({ flags, id }: ClusterNodeInfo) => {
    const node = flags.includes('fail') ? undefined : session.nodeOf(id);
    try {
      if (node !== undefined) infos.set(id, await Promise.race([infoOf(node), late()]));
    } catch (error) {
      errors.set(id, error as Error);
    }
  };
  await Promise.all(nodes.map(ask));
  const offsetOf = (id: string | null) => Number(infos.get(id ?? '')?.get('master_repl_offset'));
  const memberOf = ({ address, flags, id, primaryId }: ClusterNodeInfo): Member => {
    const info = infos.get(id);
    const lag = offsetOf(primaryId) - offsetOf(id);
    const error = errors.get(id);
    // The cluster itself notices only after its node timeout.
    const silent = error && !errorIn(error) ? ['disconnected'] : [];
    const hasNoLink = info?.get('master_link_status') === 'down';
    const [state, health] = stateOf([...flags, ...silent], hasNoLink);
    return {
      address,
      role: primaryId === null ? 'primary' : 'replica',
      state,
      health,
      details: info
        ? [...loadOf(info), ...(Number.isNaN(lag) ? [] : [lagText(lag)])]
        : ['not browsed', ...(error ? [error.message] : [])],
      node: info ? session.nodeOf(id) : undefined,
    };
  };
  const heads = nodes.filter(({ primaryId }) => !nodes.some(({ id }) => id === primaryId));
  return heads.map((head, i) => {
    const { openSlots, slots } = head;
    const owned = slots.reduce((sum, [first, last]) => sum + last - first + 1, 0);
    return {
      title: owned > 0 ? `Shard ${i + 1}` : 'No slots',
      note:
        (owned > 0 ? counted(owned, 'slot') : '') + (openSlots > 0 ? `, ${openSlots} moving` : ''),
      slots,
      members: [head, ...nodes.filter(({ primaryId }) => primaryId === head.id)].map(memberOf),
    };
  });
}

/** @param flags - Of CLUSTER NODES, or of a Sentinel's instance. */
function stateOf(flags: readonly string[], hasNoLink: boolean): [string, Member['health']] {
  const has = (...some: string[]) => some.some((flag) => flags.includes(flag));
  if (has('fail', 'o_down')) return ['failed', 'bad'];
  if (has('fail?', 's_down', 'disconnected', 'noaddr')) return ['unreachable', 'warn'];
  if (has('handshake')) return ['joining', 'plain'];
  return hasNoLink ? ['no link', 'warn'] : ['up', 'good'];
}

async function ofSentinel({ main }: ServerNode): Promise<NodeGroup[]> {
  const memberOf = (role: Member['role'], instance: Reply): Member => {
    const fields = fieldsOf(instance);
    const [state, health] = stateOf(
      `${fields.flags}`.split(','),
      fields['master-link-status'] === 'err',
    );
    const details = [`last reply ${count(Number(fields['last-ok-ping-reply']))} ms ago`];
    return { address: `${fields.ip}:${fields.port}`, role, state, health, details };
  };
  const groupOf = async (primary: Reply): Promise<NodeGroup> => {
    const { flags, name, quorum } = fieldsOf(primary);
    const lists = ['REPLICAS', 'SENTINELS'].map((list) => ['SENTINEL', list, `${name}`]);
    const [replicas, sentinels] = withoutErrors(await main.batch(lists)).map(listOf);
    const failover = `${flags}`.includes('failover_in_progress') ? ', failing over' : '';
    return {
      title: textOf(`${name}`),
      note: `quorum ${quorum} of ${counted((sentinels?.length ?? 0) + 1, 'Sentinel')}${failover}`,
      slots: [],
      members: [
        memberOf('primary', primary),
        ...(replicas ?? []).map((one) => memberOf('replica', one)),
        ...(sentinels ?? []).map((one) => memberOf('sentinel', one)),
      ],
    };
  };
  return Promise.all(listOf(await main.call('SENTINEL', 'MASTERS')).map(groupOf));
}
