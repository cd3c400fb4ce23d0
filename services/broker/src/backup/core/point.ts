import type { ZnodeFields } from '../../metadata/znode-fields.ts';
import { decodeDocument, encodeDocument, keyPartOf, longOf, type ObjectId, objectIdOf } from './document.ts';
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

/** A restore point. */
export interface Point extends PointHeader {
  readonly clusterId: string;
  /** Every partition of the tree, and those of topics that have left the tree without a recorded deletion. */
  readonly partitions: readonly SavedPartition[];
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

export function encodePoint(point: Point): Uint8Array {
  return encodeDocument({
    round: point.round,
    time: point.timeMs,
    kind: point.kind,
    parent: point.parentHash,
    cluster_id: point.clusterId,
    partitions: point.partitions.map((saved) => ({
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
    })),
    // One character for each byte preserves any content, and leaves JSON readable.
    tree: point.tree.map(({ path, data }) => ({ path, data: Buffer.from(data).toString('latin1') })),
  });
}

/** Throws `BackupObjectError`. */
export function decodePoint(key: string, bytes: Uint8Array): Point {
  return decodeDocument(key, bytes, (fields) => ({
    round: longOf(fields, 'round'),
    timeMs: longOf(fields, 'time'),
    kind: pointKinds.find((kind) => kind === fields.text('kind')) ?? fields.fail('the kind is unknown'),
    parentHash: fields.has('parent') ? keyPartOf(fields, 'parent') : undefined,
    clusterId: fields.text('cluster_id'),
    partitions: fields.objects('partitions').map(decodePartition),
    tree: fields.objects('tree').map((node) => ({
      path: node.text('path', znodeTextMax),
      data: Buffer.from(node.text('data', znodeTextMax), 'latin1'),
    })),
  }));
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
