import { crc32 } from 'node:zlib';
import { assert, type ResidentMemory } from '@naru/runtime';
import type { Outcome, Zxid } from './command.ts';
import { decodeCommand } from './command-codec.ts';
import { History, type HistoryBounds } from './history.ts';
import { decodeSnapshot, stateHash } from './snapshot.ts';
import type { SnapshotPass } from './snapshot-pass.ts';
import { Tree } from './tree.ts';
import { WatchIndex } from './watch-index.ts';

/** A committed entry of the log. */
interface CommittedCommand {
  readonly index: Zxid;
  readonly term: number;
  readonly data: Uint8Array;
}

/**
 * The state machine that the quorum replicates. Applies each committed command to the tree, records its changes in the
 * history and notifies the watchers. The order inside `apply` provides the watch guarantee: the events of a change are
 * sent before the response to its writer, and before any read can see the change (Z10).
 */
export class TreeMachine {
  readonly watches = new WatchIndex();
  readonly history: History;
  readonly #resident: ResidentMemory | undefined;
  #tree = new Tree();
  /** CRC-32 over all commands (Z4): two nodes with the same index and chain have applied the same log. */
  #commandChain = 0;

  constructor(bounds?: HistoryBounds, resident?: ResidentMemory) {
    this.#resident = resident;
    this.history = new History(bounds);
  }

  /** Do not keep a reference: restoring a snapshot replaces the tree. */
  get tree(): Tree {
    return this.#tree;
  }

  get commandChain(): number {
    return this.#commandChain;
  }

  apply({ index, term, data }: CommittedCommand): Outcome {
    const { outcome, changes } = this.#tree.apply({ zxid: index, term }, decodeCommand(data));
    this.#commandChain = crc32(data, this.#commandChain);
    if (changes.length > 0) {
      this.history.push(index, changes);
      this.watches.dispatch(index, changes);
    }
    return outcome;
  }

  snapshot(): SnapshotPass {
    return this.#tree.beginSnapshot(this.#commandChain);
  }

  restore(bytes: Uint8Array, index: number): void {
    // The memory may have no room for two trees. A node that cannot decode the snapshot does not use the old one again.
    this.#tree = new Tree();
    this.history.restartAt(0);
    if (this.#resident?.isShort) this.#resident.collect();
    const { tree, commandChain } = decodeSnapshot(bytes);
    assert(tree.zxid <= index, `a snapshot of index ${index} holds zxid ${tree.zxid}`);
    this.#tree = tree;
    this.#commandChain = commandChain;
    // The history restarts at the last command rather than at `index`, because the entries in between changed nothing.
    this.history.restartAt(tree.zxid);
  }

  stateHash(): string {
    return stateHash(this.#tree, this.#commandChain);
  }
}
