import { createHash } from 'node:crypto';
import { ZnodeFields } from '../metadata/znode-fields.ts';
import { decodeDocument, encodeDocument, keyPartOf, longOf, type ObjectId, objectIdOf } from './document.ts';
import { ListSplitter } from './list-splitter.ts';
import type { PartitionId } from './manifest.ts';

export const pointKinds = ['scheduled', 'requested', 'partial'] as const;

export interface PointHeader {
  readonly round: number;
  readonly timeMs: number;
  /** A point that is not partial is complete: it holds the committed state of the cluster at one instant. */
  readonly kind: (typeof pointKinds)[number];
  /** The point names only objects of rounds after that of its parent, and objects that its parent names. */
  readonly parentHash: string | undefined;
}

/** A restore point without its tree, which can be too large for the memory of a broker. */
export interface Point extends PointHeader {
  readonly clusterId: string;
  /** Every partition of the tree, and those of topics that have left the tree without a recorded deletion. */
  readonly partitions: readonly SavedPartition[];
}

export type NewPoint = Omit<Point, 'partitions'> & { readonly partitions: { values(): Iterable<SavedPartition> } };

export interface WholePoint extends Point {
  /** The persistent znodes, parents first. They were read just after the cut. */
  readonly tree: readonly SavedZnode[];
}

export interface SavedPartition extends PartitionId {
  readonly topic: string;
  readonly startOffset: number;
  readonly endOffset: number;
  /** The leader epoch of the last batch, or -1 without batches. */
  readonly lastEpoch: number;
  readonly sizeBytes: number;
  /** Undefined if the start equals the end, as for an excluded topic. */
  readonly manifest: ObjectId | undefined;
  /** In a partial point: the partition is not saved up to the cut. */
  readonly isBehind: boolean;
  /** The records from this offset on were saved without a witness, and permit no removal. Usually undefined. */
  readonly witnessedEnd?: number | undefined;
}

export interface SavedZnode {
  readonly path: string;
  readonly data: Uint8Array;
}

const znodeTextMax = 32 * 1024 * 1024;
const partitionsPerPiece = 1_000;

export function encodePoint(point: WholePoint): Uint8Array {
  return Buffer.concat(
    Array.from(piecesOf(point), (piece) => (piece === 'tree' ? encodeZnodes(point.tree, true) : piece)),
  );
}

/** The stored form of a point. `tree` stands for the results of `encodeZnodes`. */
export function* piecesOf(point: NewPoint): Generator<Uint8Array | 'tree'> {
  const { round, timeMs, kind, parentHash, clusterId, partitions } = point;
  const header = { round, time: timeMs, kind, parent: parentHash, cluster_id: clusterId, partitions: [] };
  yield encodeDocument(header).subarray(0, -']}'.length);
  const partitionsHash = createHash('sha256');
  for (const piece of encodePartitions(partitions.values())) {
    partitionsHash.update(piece);
    yield piece;
  }
  yield Buffer.from('],"tree":[');
  yield 'tree';
  // The seal spares a reader that already has the same partitions the download of the point.
  const digest = partitionsHash.digest('hex').slice(0, 32);
  yield Buffer.from(`],"seal":"${round}-${timeMs}-${digest}"}`);
}

function* encodePartitions(partitions: Iterable<SavedPartition>): Generator<Uint8Array> {
  const items: object[] = [];
  let count = 0;
  for (const saved of partitions)
    if (items.push(storedPartition(saved)) === partitionsPerPiece) yield encodeItems(items.splice(0), count++ === 0);
  if (items.length > 0) yield encodeItems(items, count === 0);
}

export const sealBytesMax = 80;

/** The digest of the partitions, if these bytes are the end of this point, and it has a seal. */
export function sealedDigestOf({ round, timeMs }: PointHeader, end: Buffer): string | undefined {
  return new RegExp(`"seal":"${round}-${timeMs}-(\\w{32})"}$`).exec(end.toString())?.[1];
}

export function encodeZnodes(nodes: readonly SavedZnode[], areFirst: boolean): Uint8Array {
  // One character for each byte preserves any content, and leaves JSON readable.
  const stored = nodes.map(({ path, data }) => ({ path, data: Buffer.from(data).toString('latin1') }));
  return encodeItems(stored, areFirst);
}

function encodeItems(items: readonly object[], areFirst: boolean): Uint8Array {
  return Buffer.from((areFirst || items.length === 0 ? '' : ',') + JSON.stringify(items).slice(1, -1));
}

function storedPartition(saved: SavedPartition): object {
  return {
    topic: saved.topic,
    topic_id: saved.topicId,
    partition: saved.partition,
    start: saved.startOffset,
    end: saved.endOffset,
    last_epoch: saved.lastEpoch,
    size: saved.sizeBytes,
    manifest: saved.manifest && { round: saved.manifest.round, hash: saved.manifest.hash },
    behind: saved.isBehind || undefined,
    witnessed_end: saved.witnessedEnd,
  };
}

/** Throws `BackupObjectError`. */
export function decodePoint(key: string, bytes: Uint8Array): WholePoint {
  const tree: SavedZnode[] = [];
  const decoder = new PointDecoder((node) => tree.push(node));
  decoder.push(bytes);
  return { ...decoder.end(key), tree };
}

/** Decodes a point from its chunks, and keeps only the partitions, unless `onPartition` takes them. */
export class PointDecoder {
  readonly #partitions: SavedPartition[] = [];
  readonly #splitter: ListSplitter;
  /** It waits for the end, because a wrong hash or a later format would be the real cause. */
  #error: unknown;

  constructor(onZnode?: (node: SavedZnode) => void, onPartition?: (saved: SavedPartition) => void) {
    const keep = onPartition ?? ((saved) => this.#partitions.push(saved));
    this.#splitter = new ListSplitter((list, item) => {
      if (this.#error !== undefined) return;
      try {
        if (list === 'partitions') keep(decodePartition(ZnodeFields.parse(list, item)));
        else if (list === 'tree') onZnode?.(decodeZnode(ZnodeFields.parse(list, item)));
      } catch (error) {
        this.#error = error;
      }
    });
  }

  push(chunk: Uint8Array): void {
    try {
      this.#splitter.push(chunk);
    } catch (error) {
      this.#error ??= error;
    }
  }

  /** Throws `BackupObjectError`. */
  end(key: string): Point {
    return decodeDocument(key, this.#splitter.rest, (fields) => {
      if (this.#error !== undefined) throw this.#error;
      for (const list of ['partitions', 'tree']) fields.objects(list);
      return {
        round: longOf(fields, 'round'),
        timeMs: longOf(fields, 'time'),
        kind: pointKinds.find((kind) => kind === fields.text('kind')) ?? fields.fail('the kind is unknown'),
        parentHash: fields.has('parent') ? keyPartOf(fields, 'parent') : undefined,
        clusterId: fields.text('cluster_id'),
        partitions: this.#partitions,
      };
    });
  }
}

function decodeZnode(fields: ZnodeFields): SavedZnode {
  return { path: fields.text('path', znodeTextMax), data: Buffer.from(fields.text('data', znodeTextMax), 'latin1') };
}

function decodePartition(fields: ZnodeFields): SavedPartition {
  const startOffset = longOf(fields, 'start');
  const endOffset = longOf(fields, 'end', startOffset);
  return {
    topic: fields.text('topic'),
    topicId: keyPartOf(fields, 'topic_id'),
    partition: fields.integer('partition'),
    startOffset,
    endOffset,
    lastEpoch: fields.integer('last_epoch', -1),
    sizeBytes: longOf(fields, 'size'),
    manifest: endOffset > startOffset ? objectIdOf(fields.object('manifest')) : undefined,
    isBehind: fields.flag('behind'),
    ...(fields.has('witnessed_end') && { witnessedEnd: longOf(fields, 'witnessed_end') }),
  };
}
