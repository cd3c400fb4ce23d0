import { type Clock, type Heap, heapShares } from '@naru/runtime';
import { type Client, Owners } from './owners.ts';
import { type StateKind, stateKinds } from './sizes.ts';

/** The state that a request would create. */
export interface Growth {
  /** The topic, group or transactional id. */
  readonly resource: string;
  readonly bytes: Partial<Record<StateKind, number>>;
}

/** What the other nodes of the cluster mean for this budget. */
export interface Neighbours {
  /** The most state that this broker would take over if one other broker failed. */
  readonly failoverBytes: number;
  /** The fullest other node. What clients create here may be replicated to it, or move to it. */
  readonly fullest: { readonly name: string; readonly share: number } | undefined;
}

/** Within this share above `tight`, refusals spread from the largest owner to all but the small ones. */
const spreadShare = 0.05;
/** An owner is small while it holds less of a kind than this part of the remaining room, and than this size. */
const small = { roomShare: 1 / 64, bytesMax: 2 * 1_048_576 };
/** A failover may use this share above `tight`, so only the rest of its state needs a reserve. */
const failoverShare = 0.1;
/** The measured heap varies by less than this share, so a warning does not end and begin with each collection. */
const noiseShare = 0.05;
const fullMsMin = 45_000;
const kinds = Object.keys(stateKinds) as StateKind[];

/**
 * One budget for all state that grows with clients or with time. Each kind is estimated from the sizes of its
 * collections. The rest of the heap is measured, so that a wrong estimate or an unknown kind is counted too.
 */
export class MemoryBudget {
  readonly limitBytes: number;
  readonly owners = new Owners();
  neighbours: Neighbours = { failoverBytes: 0, fullest: undefined };
  refusalsCount = 0;
  isFilling = false;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #heap: Heap | undefined;
  readonly #collections: { readonly kind: StateKind; readonly bytes: () => number }[] = [];
  /** When this broker's own memory was last too short for a request. */
  #tightMs = Number.NEGATIVE_INFINITY;
  #otherBytes = 0;
  /** The last measurement, and the state that was admitted since. */
  #usedBytes = 0;

  /** Without a heap, as in a process that the broker shares with an application, only the estimates count. */
  constructor(limitBytes: number, clock: Pick<Clock, 'monotonicMs'>, heap?: Heap) {
    this.limitBytes = limitBytes;
    this.#clock = clock;
    this.#heap = heap;
    heap?.onCollected(() => {
      this.#otherBytes = Math.max(0, heap.liveBytes - this.#stateBytes);
    });
  }

  /** `bytes` is called several times a second, and must not walk the collection. */
  count(kind: StateKind, bytes: () => number): void {
    this.#collections.push({ kind, bytes });
  }

  bytesOf(kind: StateKind | 'other'): number {
    if (kind === 'other') return this.#otherBytes;
    return this.#collections.reduce((sum, each) => sum + (each.kind === kind ? each.bytes() : 0), 0);
  }

  get #stateBytes(): number {
    return this.#collections.reduce((sum, { bytes }) => sum + bytes(), 0);
  }

  /** The share of the budget that is in use at this moment. */
  measure(): number {
    return (this.#stateBytes + this.#otherBytes) / this.limitBytes;
  }

  /** The share that was in use or reserved at the last update. */
  get share(): number {
    return (this.#usedBytes + this.reservedBytes) / this.limitBytes;
  }

  get reservedBytes(): number {
    return Math.max(0, this.neighbours.failoverBytes - failoverShare * this.limitBytes);
  }

  /** The use hovers around its limit while a client keeps asking, and an alert must not end with each dip. */
  get isFull(): boolean {
    return this.share >= heapShares.filling && this.#clock.monotonicMs() - this.#tightMs < fullMsMin;
  }

  update(): void {
    this.#heap?.refresh(this.share);
    this.#usedBytes = this.#stateBytes + this.#otherBytes;
    this.isFilling = this.share >= heapShares.filling - (this.isFilling ? noiseShare : 0);
    if (this.share >= heapShares.tight) this.#tightMs = this.#clock.monotonicMs();
    for (const kind of kinds) this.owners.fit(kind, this.bytesOf(kind));
  }

  /** Keeps a client apart from others that may later use up the places of owners. */
  noteClient(client: Client): void {
    this.owners.find(client, this.#clock.monotonicMs());
  }

  /** Charges the client, or returns the reason why the state must not be created now. */
  admit(client: Client, { resource, bytes }: Growth): string | undefined {
    const grown = kinds.filter((kind) => (bytes[kind] ?? 0) > 0);
    if (grown.length === 0) return undefined;
    const addedBytes = grown.reduce((sum, kind) => sum + (bytes[kind] as number), 0);
    const owner = this.owners.find(client, this.#clock.monotonicMs(), resource);
    const ownShare = this.share + addedBytes / this.limitBytes;
    const { fullest } = this.neighbours;
    const excess = Math.max(ownShare, fullest?.share ?? 0) - heapShares.tight;
    const largeBytes = (this.owners.largestBytes / 2) * (1 - excess / spreadShare);
    if (excess >= 0 && owner.bytes + addedBytes >= largeBytes) {
      const roomBytes = heapShares.full * this.limitBytes - this.#usedBytes;
      const smallBytes = Math.min(small.roomShare * roomBytes, small.bytesMax);
      const kind = grown.find((each) => (owner.held[each] ?? 0) + (bytes[each] as number) > smallBytes);
      if (kind !== undefined) return this.#refuse(kind, ownShare < heapShares.tight ? fullest?.name : undefined);
    }
    for (const kind of grown) this.owners.charge(owner, kind, bytes[kind] as number);
    this.#usedBytes += addedBytes;
    return undefined;
  }

  #refuse(kind: StateKind, otherNode: string | undefined): string {
    if (otherNode === undefined) this.#tightMs = this.#clock.monotonicMs();
    this.refusalsCount++;
    const cause = `The memory of ${otherNode ?? 'this broker'} has no room for more ${stateKinds[kind]} of this client.`;
    return `${cause} Reuse or delete the existing ones, or retry when they have expired. 'naru doctor' shows what fills it.`;
  }

  /** Names the largest kind of state and its owner, for an operator. */
  describe(): string {
    const [kind = 'producers'] = kinds.toSorted((a, b) => this.bytesOf(b) - this.bytesOf(a));
    const { reservedBytes } = this;
    const owner = this.owners.describeLargest(kind, this.bytesOf(kind) / 1_000);
    const reserved = reservedBytes > 0 ? `, and ${mebibytes(reservedBytes)} are reserved for a failover` : '';
    const origin = owner === undefined ? 'through other brokers or before the last start' : `above all by ${owner}`;
    const use = `${mebibytes(this.#usedBytes)} of ${mebibytes(this.limitBytes)} are in use${reserved}`;
    return `${use}; the largest state is ${stateKinds[kind]} with ${mebibytes(this.bytesOf(kind))}, created ${origin}`;
  }
}

function mebibytes(bytes: number): string {
  return `${Math.ceil(bytes / 1_048_576)} MiB`;
}
