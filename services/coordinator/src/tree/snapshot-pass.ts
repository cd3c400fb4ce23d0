import { TreeSnapshot, type ZnodeRecord } from '@naru/rpc/generated/naru/coordinator/v1/command';
import type { FrozenZnodes } from './frozen-znodes.ts';
import type { Sessions } from './session-state.ts';
import type { Znode } from './znode.ts';

export const snapshotFormat = 1;

/**
 * Maximum number of znodes and bytes of data in one piece. A piece is encoded in one turn of the event loop, and
 * heartbeats wait for that.
 */
const pieceZnodesMax = 1_000;
const pieceBytesMax = 256 * 1024;

/**
 * A snapshot of the state at one index (row 32), encoded piece by piece while commands continue to change the tree.
 * Encoding 100,000 znodes at once would block the event loop for longer than a heartbeat may take.
 *
 * The concatenated pieces are one `TreeSnapshot`, because protobuf merges repeated fields.
 */
export class SnapshotPass implements Iterable<Uint8Array> {
  readonly #head: Uint8Array;
  readonly #znodes: FrozenZnodes<ZnodeRecord>;

  constructor(head: Omit<TreeSnapshot, 'znodes'>, znodes: FrozenZnodes<ZnodeRecord>) {
    this.#head = encodePart({ ...head, znodes: [] });
    this.#znodes = znodes;
  }

  *[Symbol.iterator](): Iterator<Uint8Array> {
    yield this.#head;
    let piece: ZnodeRecord[] = [];
    let bytes = 0;
    for (let index = 0; index < this.#znodes.length; index++) {
      const record = this.#znodes.at(index);
      piece.push(record);
      bytes += record.data.length;
      if (piece.length < pieceZnodesMax && bytes < pieceBytesMax) continue;
      yield encodePart({ ...emptyHead, znodes: piece });
      piece = [];
      bytes = 0;
    }
    if (piece.length > 0) yield encodePart({ ...emptyHead, znodes: piece });
  }

  /** Ends the snapshot: no more pieces are read, and changes need not be saved for it. */
  release(): void {
    this.#znodes.release();
  }
}

const emptyHead = { format: 0, zxid: 0, commandChain: 0, sessions: [] };

function encodePart(part: TreeSnapshot): Uint8Array {
  return TreeSnapshot.encode(part).finish();
}

/** Returns the state except the znodes. Sessions are sorted by id. */
export function headOf(
  { zxid, sessions }: { readonly zxid: number; readonly sessions: Sessions },
  commandChain: number,
): Omit<TreeSnapshot, 'znodes'> {
  return {
    format: snapshotFormat,
    zxid,
    commandChain,
    sessions: [...sessions.values()]
      .sort((a, b) => (a.id < b.id ? -1 : 1))
      .map(({ id, password, timeoutMs, touches }) => ({ sessionId: id, password, timeoutMs, touches })),
  };
}

export function recordOf(node: Znode): ZnodeRecord {
  const { path, data, czxid, mzxid, pzxid, version, cversion, ctimeMs, mtimeMs, ephemeralOwner, nextSequence } = node;
  return { path, data, czxid, mzxid, pzxid, version, cversion, ctimeMs, mtimeMs, ephemeralOwner, nextSequence };
}
