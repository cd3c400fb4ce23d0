import { isMetadata, type StateKind } from './sizes.ts';

export interface Client {
  readonly principal: string;
  readonly clientId?: string;
  readonly host: string;
}

/** The owner of state that a broker creates for a client that it has not served yet. */
export const unknownClient: Client = { principal: '(unknown)', host: '(unknown)' };

/** The most children of an owner at each level: users, client id patterns, resource patterns, hosts and client ids. */
const childrenMax = [1_000, 256, 16, 4, 4];
const ownersMax = 10_000;
const nameLengthMax = 100;
/** An owner that holds less than this gives up its place when it has been silent for a day. */
const notableBytes = 65_536;
const silentMsMax = 86_400_000;

export class Owner {
  readonly held: Partial<Record<StateKind, number>> = {};
  children: Map<string, Owner> | undefined;
  /** The sum of `held`, which does not include the children. */
  bytes = 0;
  /** The part of `bytes` that is metadata. */
  metadataBytes = 0;
  seenMs = 0;
}

/**
 * Estimates who holds the state of a broker, without an owner in each item. Clients are charged when they create state,
 * and all charges of a kind shrink together when that state does.
 *
 * Owners form a tree of limited size. A client without a place of its own is charged to its parent. One that takes a
 * new client id or address for each request thus remains one large owner, and cannot displace those that came before.
 */
export class Owners {
  /** What the largest owner holds. */
  largestBytes = 0;
  largestMetadataBytes = 0;
  readonly #root = new Owner();
  readonly #all = new Set([this.#root]);
  readonly #charged: Partial<Record<StateKind, number>> = {};
  #isLargestOutdated = false;

  /** `resource` is a topic, a group or a transactional id. Without it, only the client's place is kept. */
  find({ principal, clientId = '', host }: Client, nowMs: number, resource?: string): Owner {
    const path = [principal, patternOf(clientId)];
    if (resource !== undefined) path.push(patternOf(resource), host, clientId);
    let owner = this.#root;
    for (const [level, name] of path.entries()) {
      const child = this.#childOf(owner, name.slice(0, nameLengthMax), childrenMax[level] as number);
      if (child === undefined) break;
      owner = child;
      owner.seenMs = nowMs;
    }
    return owner;
  }

  #childOf(parent: Owner, name: string, countMax: number): Owner | undefined {
    const known = parent.children?.get(name);
    if (known !== undefined || (parent.children?.size ?? 0) >= countMax || this.#all.size >= ownersMax) return known;
    const child = new Owner();
    parent.children ??= new Map();
    // A slice would keep the whole of a long name in memory.
    parent.children.set(structuredClone(name), child);
    this.#all.add(child);
    return child;
  }

  /** A negative amount is a credit, of at most what the owner was charged. */
  charge(owner: Owner, kind: StateKind, amount: number): void {
    const bytes = Math.max(amount, -(owner.held[kind] ?? 0));
    owner.held[kind] = (owner.held[kind] ?? 0) + bytes;
    if (bytes < 0 && owner.bytes === this.largestBytes) this.#isLargestOutdated = true;
    owner.bytes += bytes;
    if (isMetadata(kind)) owner.metadataBytes += bytes;
    this.#charged[kind] = (this.#charged[kind] ?? 0) + bytes;
    this.largestBytes = Math.max(this.largestBytes, owner.bytes);
    this.largestMetadataBytes = Math.max(this.largestMetadataBytes, owner.metadataBytes);
  }

  /** Lowers the charges of a kind if they clearly exceed the state that exists. */
  fit(kind: StateKind, existingBytes: number): void {
    const charged = this.#charged[kind] ?? 0;
    const factor = charged <= 1.1 * existingBytes + 1 ? 1 : existingBytes / charged;
    if (factor === 1 && !this.#isLargestOutdated) return;
    this.largestBytes = 0;
    this.largestMetadataBytes = 0;
    for (const owner of this.#all) this.charge(owner, kind, (owner.held[kind] ?? 0) * (factor - 1));
    this.#isLargestOutdated = false;
  }

  removeSilent(nowMs: number, parent = this.#root): void {
    for (const [name, owner] of parent.children ?? []) {
      this.removeSilent(nowMs, owner);
      if (owner.children?.size || owner.bytes >= notableBytes || nowMs - owner.seenMs < silentMsMax) continue;
      for (const [kind, bytes] of Object.entries(owner.held)) this.charge(owner, kind as StateKind, -bytes);
      parent.children?.delete(name);
      this.#all.delete(owner);
    }
  }

  /** Names the client that has created the most of a kind, as exactly as most of its state allows. */
  describeLargest(kind: StateKind, bytesMin: number): string | undefined {
    const path: string[] = [];
    for (let owner = this.#root; ; ) {
      const sized = [...(owner.children ?? [])].map(([name, child]) => ({ name, child, bytes: totalOf(child, kind) }));
      const [largest] = sized.sort((a, b) => b.bytes - a.bytes);
      const rival = path.length < 2 ? (owner.held[kind] ?? 0) : totalOf(owner, kind) / 2;
      if (largest === undefined || largest.bytes <= Math.max(rival, bytesMin)) break;
      path.push(largest.name);
      owner = largest.child;
    }
    const [user, pattern, resource, host, clientId = pattern] = path;
    if (user === undefined) return undefined;
    const client = clientId === undefined ? 'various client ids' : `client id ${JSON.stringify(clientId)}`;
    // The readers of a condition may lack the permission to see groups and transactional ids.
    const topic = kind === 'producers' && resource !== undefined ? `, in topic ${resource}` : '';
    return `${client} of ${JSON.stringify(user)}${host === undefined ? '' : ` at ${host}`}${topic}`;
  }
}

function totalOf({ held, children }: Owner, kind: StateKind): number {
  let bytes = held[kind] ?? 0;
  for (const child of children?.values() ?? []) bytes += totalOf(child, kind);
  return bytes;
}

/** Replaces the generated parts of a name, such as counters and UUIDs, with an asterisk. */
function patternOf(name: string): string {
  return name
    .slice(0, nameLengthMax)
    .replace(/[a-z\d]+/gi, (word) => (/\d|^[a-f]{4}$/.test(word) ? '*' : word))
    .replace(/\*(?:[-_.]\*)+/g, '*');
}
