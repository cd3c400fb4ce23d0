import { RpcError, type RpcStream, type coordinator as wire } from '@naru/rpc';
import type { Change, Zxid } from '../tree/command.ts';
import type { FrozenZnodes } from '../tree/frozen-znodes.ts';
import type { ZnodeView } from '../tree/tree.ts';
import type { TreeMachine } from '../tree/tree-machine.ts';
import { covers, type Watcher } from '../tree/watch-index.ts';
import { watchChanges, watchSnapshot } from './wire.ts';

/** Maximum size of a part of a snapshot, unless a single znode is larger. */
const snapshotPartBytesMax = 262_144;

/** Bytes of unsent events after which the stream of a slow client is closed. The client can resume from the history. */
const backlogBytesMax = 67_108_864;

export interface WatchOptions {
  readonly watchId: number;
  readonly path: string;
  readonly recursive: boolean;
  /** 0: start with a snapshot. */
  readonly afterZxid: Zxid;
  /** See `Watch` in coordinator.proto. */
  readonly isScan?: boolean | undefined;
}

/**
 * One watch of one stream. It first sends what the client lacks (a snapshot, or the changes since `afterZxid`), then
 * every change as it is applied. A snapshot of a large subtree is sent in parts, as fast as the client reads them.
 * Changes during that time are read from the history:
 *   1. The snapshot is taken at zxid 100 and its first part is sent; the connection is full.
 *   2. Zxid 101 changes a znode that the watch covers. The feed is not in the watch index yet and is not notified.
 *   3. The connection drains and the last part is sent. The feed reads the history since 100, sends 101 and joins the
 *      index.
 * No change can be missed between reading the history and joining the index: both happen in one synchronous step.
 */
export class WatchFeed implements Watcher {
  readonly path: string;
  readonly recursive: boolean;
  readonly #options: WatchOptions;
  readonly #machine: TreeMachine;
  readonly #stream: RpcStream<wire.SessionResponse, wire.SessionRequest>;
  #snapshot: { readonly zxid: Zxid; readonly nodes: FrozenZnodes<ZnodeView>; next: number } | undefined;
  #live = false;
  #closed = false;

  constructor(
    options: WatchOptions,
    machine: TreeMachine,
    stream: RpcStream<wire.SessionResponse, wire.SessionRequest>,
  ) {
    this.path = options.path;
    this.recursive = options.recursive;
    this.#options = options;
    this.#machine = machine;
    this.#stream = stream;
  }

  /**
   * Sends as much as the connection accepts. Returns true when the client is up to date, after which the client
   * receives every change. Otherwise call it again after a drain.
   */
  catchUp(): boolean {
    if (this.#live || this.#closed) return true;
    const { afterZxid, isScan } = this.#options;
    // The other requests of the session do not wait for the further parts of a scan.
    if (isScan) {
      this.#takeSnapshot();
      this.continueScan();
      return true;
    }
    if (this.#snapshot === undefined && !(afterZxid > 0 && this.#resume(afterZxid))) this.#takeSnapshot();
    while (this.#snapshot !== undefined) {
      const { zxid } = this.#snapshot;
      const isFlowing = this.#sendPart();
      if (this.#snapshot !== undefined) {
        if (isFlowing) continue;
        return false;
      }
      // The history may no longer hold the changes since the snapshot if the client was slow.
      if (!this.#resume(zxid)) this.#takeSnapshot();
    }
    this.#machine.watches.add(this);
    this.#live = true;
    return true;
  }

  continueScan(): void {
    if (this.#options.isScan) this.#sendPart();
  }

  onChanges(changes: readonly Change[], zxid: Zxid): void {
    this.#stream.send(watchChanges(this.#options.watchId, zxid, changes));
    if (this.#stream.pendingBytes > backlogBytesMax) {
      this.#stream.fail(
        new RpcError('resource-exhausted', `more than ${backlogBytesMax} bytes of events are unsent (backlogBytesMax)`),
      );
    }
  }

  close(): void {
    if (this.#live) this.#machine.watches.remove(this);
    this.#live = false;
    this.#closed = true;
    this.#endSnapshot();
  }

  /**
   * Sends the changes after `zxid`, then an empty list with the zxid up to which the client has all changes. Returns
   * false if the history no longer holds the changes, or if `zxid` is later than the state of this node, which
   * indicates a client of another cluster.
   */
  #resume(zxid: Zxid): boolean {
    const applied = this.#machine.tree.zxid;
    if (zxid > applied) return false;
    const entries = this.#machine.history.since(zxid);
    if (entries === undefined) return false;
    for (const entry of entries) {
      const covered = entry.changes.filter((change) => covers(this, change.path));
      if (covered.length > 0) this.onChanges(covered, entry.zxid);
    }
    this.onChanges([], applied);
    return true;
  }

  #takeSnapshot(): void {
    const { tree } = this.#machine;
    const nodes = tree.freeze(this.path, this.recursive, this.#options.isScan ? 'parents-first' : 'by-path');
    this.#snapshot = { zxid: tree.zxid, nodes, next: 0 };
  }

  #endSnapshot(): void {
    this.#snapshot?.nodes.release();
    this.#snapshot = undefined;
  }

  /** Returns false if the connection is full. */
  #sendPart(): boolean {
    const snapshot = this.#snapshot;
    if (snapshot === undefined) return true;
    const { watchId, isScan } = this.#options;
    const nodes: ZnodeView[] = [];
    for (let bytes = 0; snapshot.next < snapshot.nodes.length && bytes < snapshotPartBytesMax; ) {
      const node = snapshot.nodes.at(snapshot.next++);
      nodes.push(node);
      bytes += 100 + node.path.length + node.data.length;
    }
    const done = snapshot.next === snapshot.nodes.length;
    if (done) this.#endSnapshot();
    return this.#stream.send(watchSnapshot({ watchId, zxid: snapshot.zxid, nodes, done, isScan }));
  }
}
