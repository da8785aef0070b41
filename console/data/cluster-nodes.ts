/** Reads the text of CLUSTER NODES. */

export interface ClusterNodeInfo {
  readonly id: string;
  /** `ip:port` for clients. */
  readonly address: string;
  readonly flags: readonly string[];
  /** Null for a primary. */
  readonly primaryId: string | null;
  readonly slots: readonly (readonly [first: number, last: number])[];
  /** Slots that it is importing or migrating. */
  readonly openSlots: number;
}

/** Primaries are in the order of their slots. */
export function readClusterNodes(text: string): ClusterNodeInfo[] {
  const nodes = text
    .trim()
    .split('\n')
    .map((line): ClusterNodeInfo => {
      const [id = '', address = '', flags = '', primary = '-', , , , , ...slots] = line.split(' ');
      const ranges = slots.filter((word) => !word.startsWith('['));
      return {
        id,
        address: address.split('@')[0] ?? '',
        flags: flags.split(','),
        primaryId: primary === '-' ? null : primary,
        slots: ranges.map((range) => {
          const [first = 0, last = first] = range.split('-').map(Number);
          return [first, last];
        }),
        openSlots: slots.length - ranges.length,
      };
    });
  const firstSlot = ({ slots }: ClusterNodeInfo) => slots[0]?.[0] ?? Number.MAX_SAFE_INTEGER;
  return nodes.sort((a, b) => firstSlot(a) - firstSlot(b) || a.address.localeCompare(b.address));
}

export function ownerOf(
  nodes: readonly ClusterNodeInfo[],
  slot: number,
): ClusterNodeInfo | undefined {
  return nodes.find(({ slots }) => slots.some(([first, last]) => first <= slot && slot <= last));
}
