import type { Logger } from '@naru/observability';
import type { Entry, LogIndex, Message, Raft, Ready, SnapshotMeta } from '@naru/raft';
import { assert, type ByteLimit, type Clock, currentBytes, type Timers } from '@naru/runtime';
import { QuorumError } from './errors.ts';
import type { PendingRequests } from './pending-requests.ts';
import type { RaftStorage } from './raft-storage.ts';
import type { SnapshotStore, StoredSnapshot } from './snapshot-store.ts';
import type { ReceivedSnapshot } from './snapshot-transfer.ts';
import type { StateMachine } from './state-machine.ts';

export interface SnapshotPolicy {
  /** Entries applied since the last snapshot after which the next is taken. */
  readonly thresholdEntries: number;
  /** Bytes of commands applied since the last snapshot after which the next is taken. */
  readonly thresholdBytes: ByteLimit;
  /** Entries that are retained before a snapshot, so that a slightly lagging follower needs no snapshot. */
  readonly tailEntries: number;
  readonly tailBytes: ByteLimit;
}

export interface RaftDriverOptions {
  readonly raft: Raft;
  readonly storage: RaftStorage;
  readonly snapshots: SnapshotStore;
  readonly machine: StateMachine;
  readonly pending: PendingRequests;
  readonly policy: SnapshotPolicy;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Last index that the state machine has applied when the driver starts. */
  readonly applied: LogIndex;
  send(message: Message): void;
  onConfigurationApplied(entry: Entry): void;
  /** Called after each turn, when no more effects are due. */
  onTurn(): void;
  /** Called once; the driver has stopped. */
  onFailure(error: Error): void;
}

/**
 * Performs the effects of Raft in the order that `Ready` requires. Events of one turn of the event loop share a round.
 * During a sync proposals accumulate, and the next sync covers all of them (group commit).
 */
export class RaftDriver {
  readonly #options: RaftDriverOptions;
  readonly #raft: Raft;
  #applied: LogIndex;
  #scheduled = false;
  #stopped = false;
  #lastSyncMs = 0;
  #syncStartMs: number | undefined;
  /** The write in progress, for `stop`. */
  #writing: Promise<void> = Promise.resolve();
  /** Received snapshots whose installation Raft has not requested yet, by index. */
  readonly #received = new Map<LogIndex, Uint8Array>();
  #snapshotIndex: LogIndex;
  #bytesSinceSnapshot = 0;
  #savingSnapshot: Promise<void> | undefined;
  /** A durable snapshot whose entries are not all synced. The log is compacted after their sync. */
  #compactionDue: SnapshotMeta | undefined;

  constructor(options: RaftDriverOptions) {
    this.#options = options;
    this.#raft = options.raft;
    this.#applied = options.applied;
    this.#snapshotIndex = options.snapshots.newest?.index ?? 0;
  }

  get applied(): LogIndex {
    return this.#applied;
  }

  /** The duration of the last write of the log, or of the current one if that is longer. */
  get syncMs(): number {
    if (this.#syncStartMs === undefined) return this.#lastSyncMs;
    return Math.max(this.#lastSyncMs, this.#options.clock.monotonicMs() - this.#syncStartMs);
  }

  /** Performs the effects of Raft at the end of this turn, together with the effects of other events. */
  schedule(): void {
    if (this.#scheduled || this.#stopped) return;
    this.#scheduled = true;
    this.#options.timers.nextTurn(() => {
      this.#scheduled = false;
      this.#turn();
    });
  }

  /** Runs an event on Raft. A violated invariant stops the node, like every error of the driver. */
  guard(event: () => void): void {
    if (this.#stopped) return;
    const { role, term, leader } = this.#raft;
    try {
      event();
    } catch (error) {
      this.#fail(error);
    }
    // Most ticks and heartbeat responses have no effect, and need no turn of the event loop.
    const raft = this.#raft;
    const hasChanged = raft.role !== role || raft.term !== term || raft.leader !== leader;
    if (hasChanged || raft.hasReady()) this.schedule();
  }

  receiveSnapshot(received: ReceivedSnapshot): void {
    this.guard(() => {
      this.#received.set(received.message.snapshot.index, received.state);
      this.#raft.step(received.message);
    });
  }

  /**
   * Reads the newest snapshot for a follower. If the file is damaged or missing, takes a new snapshot from the state in
   * memory, because the follower could otherwise never catch up.
   */
  async readSnapshot(): Promise<StoredSnapshot | undefined> {
    try {
      return await this.#options.snapshots.read();
    } finally {
      if (this.#options.snapshots.isLost) this.schedule();
    }
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#writing;
    await this.#savingSnapshot;
  }

  #turn(): void {
    if (this.#stopped) return;
    try {
      while (!this.#stopped && this.#raft.hasReady()) this.#perform(this.#raft.ready());
      this.#options.pending.serveReads(this.#applied);
      // This includes the snapshots that Raft has ignored, because the node already had their entries.
      for (const index of this.#received.keys()) if (index <= this.#applied) this.#received.delete(index);
      this.#snapshotWhenDue();
      this.#options.onTurn();
    } catch (error) {
      this.#fail(error);
    }
  }

  #perform(ready: Ready): void {
    for (const message of ready.messages) this.#options.send(message);
    for (const entry of ready.committedEntries) this.#apply(entry);
    for (const read of ready.readStates) this.#options.pending.readConfirmed(read.context, read.index);
    if (ready.mustSync) this.#writing = this.#write(ready);
    else for (const message of ready.messagesAfterSync) this.#options.send(message);
  }

  #apply(entry: Entry): void {
    assert(entry.index === this.#applied + 1, 'entries are applied in order and once');
    const { machine, pending, onConfigurationApplied } = this.#options;
    const { index, term, data } = entry;
    const result = entry.kind === 'command' ? machine.apply({ index, term, data }) : undefined;
    this.#applied = index;
    this.#bytesSinceSnapshot += data.length;
    if (entry.kind === 'configuration') onConfigurationApplied(entry);
    pending.applied(index, term, result, this.#raft.leader);
  }

  async #write(ready: Ready): Promise<void> {
    const { storage, clock } = this.#options;
    const { hardState, snapshot } = ready;
    assert(hardState !== undefined, 'a write includes term and vote');
    try {
      if (snapshot) await this.#install(snapshot, ready);
      else {
        this.#syncStartMs = clock.monotonicMs();
        await storage.write(ready.entries, hardState);
        this.#lastSyncMs = clock.monotonicMs() - this.#syncStartMs;
        this.#syncStartMs = undefined;
      }
      if (this.#stopped) return;
      for (const message of ready.messagesAfterSync) this.#options.send(message);
      this.#raft.advance(ready);
      this.#compactWhenStable();
    } catch (error) {
      // Rows 36 and 56: entries that were to be acknowledged may not be durable, and a retry would not make them
      // durable.
      this.#fail(error);
      return;
    }
    // Runs immediately, because the events that accumulated during the sync have already waited.
    this.#turn();
  }

  /**
   * Row 31 requires this order: make the snapshot file durable, remove the log that it replaces, change the state, and
   * let Raft acknowledge.
   */
  async #install(meta: SnapshotMeta, ready: Ready): Promise<void> {
    const { snapshots, storage, machine, pending, logger } = this.#options;
    const state = this.#received.get(meta.index);
    assert(state !== undefined, 'Raft installs only snapshots that were received');
    await snapshots.save(meta, [state]);
    await storage.replace(meta, ready.entries, ready.hardState as NonNullable<Ready['hardState']>);
    machine.restore(state, meta.index);
    this.#applied = meta.index;
    this.#snapshotIndex = meta.index;
    this.#bytesSinceSnapshot = 0;
    // Earlier proposals of this node are either in the snapshot or lost; their outcome is unknown.
    pending.leadershipLost(0, this.#raft.leader);
    logger.info({ index: meta.index, bytes: state.length }, 'installed a snapshot from the leader');
  }

  #snapshotWhenDue(): void {
    const { policy, snapshots } = this.#options;
    // While a snapshot of the leader is being installed, Raft is ahead of the state.
    if (this.#savingSnapshot !== undefined || this.#compactionDue || this.#raft.appliedIndex !== this.#applied) return;
    const entries = this.#applied - this.#snapshotIndex;
    const due = entries >= policy.thresholdEntries || this.#bytesSinceSnapshot >= currentBytes(policy.thresholdBytes);
    if ((due && entries > 0) || snapshots.isLost) this.#savingSnapshot = this.#takeSnapshot();
  }

  async #takeSnapshot(): Promise<void> {
    const { machine, snapshots, logger } = this.#options;
    try {
      const meta = this.#raft.snapshotMeta(this.#applied);
      const state = machine.snapshot();
      this.#snapshotIndex = meta.index;
      this.#bytesSinceSnapshot = 0;
      await snapshots.save(meta, state).finally(() => state.release());
      logger.debug({ index: meta.index }, 'snapshot taken');
      if (this.#stopped) return;
      this.#compactionDue = meta;
      this.#compactWhenStable();
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#savingSnapshot = undefined;
    }
  }

  #compactWhenStable(): void {
    const meta = this.#compactionDue;
    if (meta === undefined || this.#raft.stableIndex < meta.index) return;
    this.#compactionDue = undefined;
    const { tailEntries, tailBytes } = this.#options.policy;
    const keepFrom = this.#raft.tailFrom(meta.index, tailEntries, currentBytes(tailBytes));
    this.#raft.compact(meta, keepFrom);
    this.#options.storage.removeBefore(keepFrom).catch((error: unknown) => this.#fail(error));
  }

  #fail(error: unknown): void {
    if (this.#stopped) return;
    this.#stopped = true;
    const failure = error instanceof Error ? error : new Error(String(error));
    const operational = 'code' in failure && !(failure instanceof QuorumError);
    this.#options.onFailure(
      operational ? new QuorumError('storage-failed', failure.message, { cause: failure }) : failure,
    );
  }
}
