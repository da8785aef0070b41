/** Decides which stored data belongs to which server, after the project may have been edited. These functions change nothing. */

/** What tells one server from the others. */
export interface Identity {
  readonly name?: string | undefined;
  /** What stays when its port changes: its variables, the addresses that name one, of which the usual ones count as one. */
  readonly marks: readonly string[];
  readonly addresses: readonly string[];
  /** A hash of its options. */
  readonly settings?: string | undefined;
}

/** A directory, and the server that has last used it. */
export interface Holding extends Identity {
  readonly directory: string;
  /** Whether that server was part of the last run. */
  readonly isInUse: boolean;
  /** Whether it was empty when it stopped. Nothing can be lost then, so it causes no doubt. */
  readonly isEmpty?: boolean | undefined;
  /** What its server was before each `--moved`. Another branch of the project may still describe it so. */
  readonly former?: readonly Identity[] | undefined;
  /** Its values of `DATA_NAMES`. */
  readonly files?: readonly string[] | undefined;
}

/** What the user has said about an edit. */
export interface Declarations {
  readonly moved: readonly (readonly [from: string, to: string])[];
  readonly removed: readonly string[];
}

export const declaresEdit = ({ moved, removed }: Declarations): boolean =>
  moved.length + removed.length > 0;

const overlap = (one: readonly string[], other: readonly string[]): boolean =>
  one.some((text) => other.includes(text));

const MAX_FORMER = 8;

const isSame = (one: Identity, other: Identity): boolean =>
  one.name === other.name &&
  (one.name !== undefined ||
    overlap(one.marks, other.marks) ||
    (one.addresses[0] !== undefined && one.addresses[0] === other.addresses[0]));

export const labelOf = ({ addresses, name }: Identity): string | undefined => name ?? addresses[0];

function holdingCalled(label: string, all: readonly Holding[]): Holding | undefined {
  const isIt = ({ addresses, directory, name }: Holding): boolean =>
    [name, directory, ...addresses].includes(label);
  return all.find((one) => one.isInUse && isIt(one)) ?? all.find(isIt);
}

/** A label that `--moved` and `--removed` take for this holding. */
export function labelAmong(holding: Holding, all: readonly Holding[]): string {
  const label = labelOf(holding);
  return label !== undefined && holdingCalled(label, all) === holding ? label : holding.directory;
}

export interface Assignment {
  /** A server that is missing here starts empty. */
  readonly holdings: ReadonlyMap<Identity, Holding>;
  /** The new value of `Holding.former`. */
  readonly former: ReadonlyMap<Identity, readonly Identity[]>;
  /** The data of the last run that may belong to one of `candidates`. Unless it is empty, no server may start. */
  readonly doubtful: readonly Holding[];
  readonly candidates: readonly Identity[];
}

/** @throws {Error} When a declaration names no data, or no server. */
export function assign(
  servers: readonly Identity[],
  all: readonly Holding[],
  declared: Declarations,
): Assignment {
  const { holdings, removed } = asDeclared(servers, all, declared);
  const declaredOnes = [...holdings.keys()];
  const free = (): Holding[] =>
    all.filter((one) => !removed.includes(one) && ![...holdings.values()].includes(one));
  const open = (): Identity[] => servers.filter((one) => !holdings.has(one));
  /** Those that fit several others. No weaker evidence may pair them. */
  const rivals = new Set<Identity>();
  const pair = (fits: (server: Identity, holding: Holding) => boolean): void => {
    const pairs = open()
      .flatMap((server) => free().map((one) => [server, one] as const))
      .filter(([server, one]) => !rivals.has(server) && !rivals.has(one) && fits(server, one));
    for (const [server, holding] of pairs) {
      if (pairs.filter(([one, other]) => one === server || other === holding).length === 1)
        holdings.set(server, holding);
      else if (!holding.isEmpty) rivals.add(server).add(holding);
    }
  };
  pair((server, { name }) => name !== undefined && name === server.name);
  const isMarked = (server: Identity, one: Holding): boolean =>
    mayBe(server, one) && overlap(server.marks, one.marks);
  const hasAddress = (server: Identity, one: Holding): boolean =>
    mayBe(server, one) && overlap(server.addresses, one.addresses);
  pair((server, one) => isMarked(server, one) && !one.isEmpty);
  // Its variable says that a server had no data, but its address says that it had some. Neither decides.
  for (const server of open()) {
    const withData = free().some((one) => hasAddress(server, one) && one.isInUse && !one.isEmpty);
    if (withData && free().some((one) => isMarked(server, one))) rivals.add(server);
  }
  pair(isMarked);
  // If any server has the holding's address, a switch of branches is not the only explanation.
  const isBack = (server: Identity, one: Holding): boolean =>
    (one.former ?? []).some((earlier) => isSame(server, earlier)) &&
    !open().some((other) => other !== server && hasAddress(other, one)) &&
    !all.some((other) => other !== one && other.isInUse && hasAddress(server, other));
  const unmoved = new Set(holdings.keys());
  pair(isBack);
  const moved = [...declaredOnes, ...new Set(holdings.keys()).difference(unmoved)];
  const certain = new Set(holdings.keys());
  const isUnchanged = (server: Identity, one: Holding): boolean =>
    server.settings === one.settings && overlap(server.addresses, one.addresses);
  // A server at a new address has the options that this data was stored with, so it may be the owner.
  const hasMoved = (holding: Holding): boolean =>
    open().some(
      (server) =>
        server.settings === holding.settings && !all.some((one) => isUnchanged(server, one)),
    );
  const staysThere = (server: Identity, one: Holding): boolean =>
    hasAddress(server, one) && (isUnchanged(server, one) || !hasMoved(one));
  pair((server, one) => staysThere(server, one) && !one.isEmpty);
  pair(staysThere);

  // A server that only its address identifies may be another one that has taken that address.
  const isCandidate = (server: Identity, { name }: Holding): boolean =>
    !certain.has(server) && (name === undefined || !holdings.get(server)?.isInUse);
  const left = free().filter(({ isEmpty, isInUse }) => isInUse && !isEmpty);
  const doubtful = left.filter((one) => servers.some((server) => isCandidate(server, one)));
  return {
    holdings,
    former: formerOf(holdings, moved),
    doubtful,
    candidates: servers.filter((server) => doubtful.some((one) => isCandidate(server, one))),
  };
}

function formerOf(
  holdings: Assignment['holdings'],
  moved: readonly Identity[],
): Assignment['former'] {
  return new Map(
    [...holdings].flatMap(([server, { addresses, former = [], marks, name }]) => {
      const all = moved.includes(server) ? [{ name, marks, addresses }, ...former] : former;
      const others = all.filter((one) => !isSame(server, one)).slice(0, MAX_FORMER);
      return others.length > 0 ? [[server, others] as const] : [];
    }),
  );
}

/** A server may gain a name, or lose that of the last run. Two names are two servers. */
function mayBe(server: Identity, { isInUse, name }: Holding): boolean {
  return name === undefined || (isInUse && server.name === undefined);
}

function asDeclared(servers: readonly Identity[], all: readonly Holding[], declared: Declarations) {
  const holdings = new Map<Identity, Holding>();
  const called = (label: string): Holding => {
    const holding = holdingCalled(label, all);
    if (holding !== undefined && ![...holdings.values()].includes(holding)) return holding;
    throw new Error(
      `no stored data is left for ${label}. There is: ${all.map((one) => labelAmong(one, all)).join(', ') || 'none'}`,
    );
  };
  for (const [from, to] of declared.moved) {
    const server = servers.find(
      (one) => !holdings.has(one) && [one.name, ...one.addresses].includes(to),
    );
    if (server === undefined)
      throw new Error(
        `--moved names ${to}, but the servers are: ${servers.map(labelOf).join(', ')}`,
      );
    holdings.set(server, called(from));
  }
  return { holdings, removed: declared.removed.map(called) };
}

/** What is recorded for data without a server. It must not be taken for that of a server which has its name or address now. */
export function asUnused(holding: Holding, servers: readonly Identity[]): Holding {
  const isFree = (text: string): boolean =>
    !servers.some(({ addresses, marks }) => addresses.includes(text) || marks.includes(text));
  return {
    ...holding,
    name: servers.some(({ name }) => name === holding.name) ? undefined : holding.name,
    marks: holding.marks.filter(isFree),
    addresses: holding.addresses.filter(isFree),
    former: undefined,
    isInUse: false,
  };
}
