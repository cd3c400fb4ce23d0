import { type Clock, type Heap, heapShares, type ResidentMemory } from '@naru/runtime';
import { type Growth, type Neighbours, shortageOf, thisBroker, usageShare } from './admission.ts';
import { CoordinatorRoom } from './coordinator-room.ts';
import { levelAt, type MemoryAction, type MemoryLevel } from './levels.ts';
import { type Client, Owners } from './owners.ts';
import { isTransient, type StateKind, stateKinds, sumOf } from './sizes.ts';

/** A failover may use this share above `tight`, so only the rest of its state needs a reserve. */
const failoverShare = 0.1;
/** The measured heap varies by less than this share, so a warning does not end and begin with each collection. */
const noiseShare = 0.05;
/** Up to this share, a transient kind is admitted at every level, so that running applications continue. */
const transientShare = 0.03;
/** The code for records and for the backup, which V8 compiles when it first runs. */
const laterCodeBytes = 4_000_000;
/** V8 ends a process whose collections free too little, which happens some way below its limit. */
const roundShareMax = 0.94;
/** The code and the clients of the console take a third of this. Its views and the collector need the rest. */
const consoleBytes = 13_000_000;
const fullMsMin = 45_000;
const kinds = Object.keys(stateKinds) as StateKind[];

/**
 * One budget for all state that grows with clients or with time. Each kind is estimated from the sizes of its
 * collections. The rest of the heap is measured, so that a wrong estimate or an unknown kind is counted too.
 */
export class MemoryBudget {
  readonly limitBytes: number;
  /** Undefined if the budget is turned off. */
  readonly resident: ResidentMemory | undefined;
  readonly coordinators = new CoordinatorRoom();
  readonly owners = new Owners();
  /** The sums of all `Holding`s. */
  readonly heldBytes = Object.fromEntries(kinds.map((kind) => [kind, 0])) as Record<StateKind, number>;
  readonly caches = new Set<{ removeIdle(): void }>();
  neighbours: Neighbours = { failoverBytes: 0, brokers: [] };
  refusalsCount = 0;
  isFilling = false;
  /** The level at the last measurement. Other modules ask `demands`, and have no thresholds of their own. */
  level: MemoryLevel = levelAt(0);
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #heap: Heap | undefined;
  readonly #collections: { readonly kind: StateKind; readonly bytes: () => number }[] = [];
  /** When this broker's own memory was last too short for a request. */
  #tightMs = Number.NEGATIVE_INFINITY;
  #otherBytes = 0;
  /** The part of the estimates for state that does not exist yet. It must not explain any of the measured heap. */
  promisedBytes = (): number => 0;
  /** The part of the estimates for the first records of logs that are still empty. It may walk the logs. */
  unwrittenBytes = (): number => 0;
  /** The heap that a round of the backup takes. */
  backupBytes = (): number => 0;
  /** The measured heap that only `unwrittenBytes` explains. It becomes `other` as the records arrive. */
  #hiddenBytes = 0;
  /** The last measurement, and the state that was admitted since. */
  #usedBytes = 0;
  /**
   * By how much the container or host is fuller than the budget. It counts as a reserve, so it stops large clients, but
   * neither small ones nor the load of existing state.
   */
  #unbackedBytes = 0;
  /** The share of its container that the budget may take: half, or what it had at the start. */
  readonly #containerShare: number;

  /** Without a heap, as in a process that the broker shares with an application, only the estimates count. */
  constructor(limitBytes: number, clock: Pick<Clock, 'monotonicMs'>, heap?: Heap) {
    this.limitBytes = limitBytes;
    this.#clock = clock;
    this.#heap = heap;
    for (const kind of kinds) this.count(kind, () => this.heldBytes[kind]);
    this.resident = Number.isFinite(limitBytes) ? heap?.resident : undefined;
    this.#containerShare = this.resident ? Math.max(0.5, limitBytes / this.resident.limitBytes) : 1;
    heap?.onCollected(() => this.reconcile());
  }

  /** Charges the part of the last measurement that the estimates do not explain as `other`. */
  reconcile(): void {
    const unexplainedBytes = (this.#heap?.liveBytes ?? 0) - (this.#stateBytes - this.promisedBytes());
    this.#otherBytes = Math.max(0, unexplainedBytes);
    this.#hiddenBytes = Math.max(0, unexplainedBytes + this.unwrittenBytes()) - this.#otherBytes;
  }

  get latentBytes(): number {
    const bytes = this.backupBytes();
    return bytes === 0 || this.#heap === undefined ? 0 : bytes + this.#hiddenBytes + laterCodeBytes;
  }

  /** Other state, or the partitions that an earlier release admitted, may have left no room for a round. */
  checkRoomForRound(): void {
    const [heap, resident] = [this.#heap, this.resident];
    if (heap === undefined || resident === undefined) return;
    const fits = (): boolean => heap.liveBytes + this.backupBytes() <= roundShareMax * heap.limitBytes;
    // The last measurement may include the previous round.
    if (!fits()) resident.collect();
    if (fits()) return;
    const use = `${mebibytes(heap.liveBytes)} of ${mebibytes(heap.limitBytes)} are in use`;
    throw new Error(`the heap of the broker that runs the backup is full (${use}); raise it, or delete unused topics`);
  }

  /** The code of the console is loaded by its first request, and a small heap that is full would not survive that. */
  get hasRoomForConsole(): boolean {
    const heap = this.#heap;
    if (heap === undefined || this.resident === undefined) return true;
    return heap.liveBytes + this.backupBytes() + consoleBytes <= heap.limitBytes;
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

  /** Sets the level from the present state, for work that changes much of it between two updates. */
  measure(): this {
    this.level = levelAt(
      (this.#stateBytes + this.#otherBytes) / this.limitBytes,
      this.#reservedBytes / this.limitBytes,
    );
    return this;
  }

  demands(action: MemoryAction): boolean {
    return this.level.actions.has(action);
  }

  /** The share that was in use or reserved at the last update. */
  get share(): number {
    return (this.#usedBytes + this.#reservedBytes) / this.limitBytes;
  }

  get #reservedBytes(): number {
    return this.#failoverReserveBytes + this.#unbackedBytes;
  }

  get #failoverReserveBytes(): number {
    return Math.max(0, this.neighbours.failoverBytes - failoverShare * this.limitBytes);
  }

  /** In a container that has shrunk, a restart lowers the heap, which must still hold the state. */
  get #fittingBytes(): number {
    const bytes = Math.ceil(this.#containerShare * (this.resident?.limitBytes ?? Number.POSITIVE_INFINITY));
    return Math.min(this.limitBytes, bytes);
  }

  get freeBytes(): number {
    return heapShares.full * this.limitBytes - this.#usedBytes;
  }

  /** What would remain free after a failover. */
  get roomBytes(): number {
    return this.freeBytes - this.neighbours.failoverBytes - this.#unbackedBytes;
  }

  /** The use hovers around its limit while a client keeps asking, and an alert must not end with each dip. */
  get isFull(): boolean {
    return this.demands('warn') && this.#clock.monotonicMs() - this.#tightMs < fullMsMin;
  }

  update(): void {
    this.#heap?.refresh(this.share);
    this.#usedBytes = this.#stateBytes + this.#otherBytes;
    const { resident, limitBytes } = this;
    if (resident !== undefined) {
      const share = Math.max(resident.neededBytes / resident.limitBytes, this.#usedBytes / this.#fittingBytes);
      this.#unbackedBytes = Math.max(0, Math.floor(share * limitBytes - this.#usedBytes));
    }
    this.measure();
    this.isFilling = levelAt(this.share + (this.isFilling ? noiseShare : 0)).actions.has('warn');
    if (this.demands('refuse-large-clients')) this.#tightMs = this.#clock.monotonicMs();
    if (this.demands('shrink-caches')) for (const cache of this.caches) cache.removeIdle();
    for (const kind of kinds) this.owners.fit(kind, this.bytesOf(kind));
  }

  /** Keeps a client apart from others that may later use up the places of owners. */
  noteClient(client: Client): void {
    this.owners.find(client, this.#clock.monotonicMs());
  }

  /** Charges the client, or returns the reason why the state must not be created now. */
  admit(client: Client, growth: Growth): string | undefined {
    const { bytes } = growth;
    const sizeOf = (kind: StateKind): number => bytes[kind] ?? 0;
    const named = Object.keys(bytes) as StateKind[];
    const changed = named.filter(
      (kind) => sizeOf(kind) !== 0 && !(isTransient(kind) && this.isMinor(kind, Math.max(0, sizeOf(kind)))),
    );
    if (changed.length > 0) {
      const owner = this.owners.find(client, this.#clock.monotonicMs(), growth.resource);
      const shortage = shortageOf(this, owner, growth, changed);
      if (shortage !== undefined) return this.#refuse(shortage.kind, shortage.node);
      for (const kind of changed) this.owners.charge(owner, kind, sizeOf(kind));
      this.coordinators.add(bytes);
    }
    this.#usedBytes += sumOf(named, sizeOf);
    return undefined;
  }

  /** Whether a kind would still be too small to endanger the broker. */
  isMinor(kind: StateKind, addedBytes: number): boolean {
    return this.bytesOf(kind) + addedBytes <= transientShare * this.limitBytes;
  }

  /**
   * Replicas that move have no new owner, and need room only on their target. `broker` is the name of a neighbour, and
   * undefined for this broker. A neighbour that is not filling has not reported its room.
   */
  admitReplicas(broker: string | undefined, bytes: number): string | undefined {
    const node = broker === undefined ? this : this.neighbours.brokers.find(({ name }) => name === broker);
    if (node === undefined || node.roomBytes - bytes >= usageShare * node.limitBytes) return undefined;
    return this.#refuse('partitions', broker ?? thisBroker);
  }

  #refuse(kind: StateKind, node: string): string {
    if (node === thisBroker) this.#tightMs = this.#clock.monotonicMs();
    this.refusalsCount++;
    const cause = `The memory of ${node} has no room for more ${stateKinds[kind]} of this client.`;
    return `${cause} 'naru doctor' shows what fills it. Retry when that state is deleted or has expired, or the node has more memory.`;
  }

  /** A client that is known for little of a kind may be a bystander, and must not appear to be the cause. */
  #originOf(kind: StateKind): string {
    const [major, minor] = [10, 1_000].map((part) => this.owners.describeLargest(kind, this.bytesOf(kind) / part));
    if (major !== undefined) return `above all by ${minor}`;
    const unknown = 'through other brokers or before the last start';
    return minor === undefined ? unknown : `by many clients, ${unknown}, and in small part by ${minor}`;
  }

  /** Names the largest kind of state and its owner, for an operator. */
  describe(): string {
    const [kind = 'producers'] = kinds.toSorted((a, b) => this.bytesOf(b) - this.bytesOf(a));
    const reservedBytes = this.#failoverReserveBytes;
    const reserved = reservedBytes > 0 ? `, and ${mebibytes(reservedBytes)} are reserved for a failover` : '';
    const origin = this.#originOf(kind);
    const ofHeap = `${mebibytes(this.#usedBytes)} of ${mebibytes(this.limitBytes)} are in use`;
    const isLowered = this.#fittingBytes < this.limitBytes;
    const lowered = isLowered ? `, and the container now suits a heap of ${mebibytes(this.#fittingBytes)}` : '';
    const use = `${this.#unbackedBytes > 0 ? this.resident?.describe() : ofHeap}${lowered}${reserved}`;
    return `${use}; the largest state is ${stateKinds[kind]} with ${mebibytes(this.bytesOf(kind))}, created ${origin}`;
  }
}

function mebibytes(bytes: number): string {
  return `${Math.ceil(bytes / 1_048_576)} MiB`;
}
