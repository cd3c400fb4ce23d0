import { batchesOf, encodeMarker } from '@naru/record';
import { assert } from '@naru/runtime';
import type { LoadedObject } from '../../backup-core/backup-store.ts';
import { type DataObject, type Manifest, totalsOf } from '../../backup-core/manifest.ts';
import { between, holding, objectsOf, type PageSource, unpack } from '../../backup-core/pages.ts';
import type { SavedPartition } from '../../backup-core/point.ts';
import { assignOffsets } from '../../log/log-validator.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { PartitionState } from '../../metadata/partition-state.ts';
import type { RemovalGate } from '../../replication/removal/removal-gate.ts';
import { epochStep } from '../adoption-plan.ts';
import type { Outcomes } from './outcomes.ts';
import { RestoreError } from './selection.ts';

export interface ReplicaSource {
  readonly saved: SavedPartition;
  /** Undefined if the log starts empty. */
  readonly manifest: Manifest | undefined;
  readonly pages: PageSource;
  /** The state in the point. */
  readonly state: PartitionState | undefined;
}

/**
 * Fills one log from a point. Every byte depends only on the point, so all replicas become equal, and the end of the
 * log is all that is needed to continue after a crash.
 */
export class ReplicaDownload {
  readonly saved: SavedPartition;
  readonly #source: ReplicaSource;
  readonly #log: PartitionLog;
  readonly #gate: RemovalGate;
  readonly #startOffset: number;

  static async open(source: ReplicaSource, log: PartitionLog, gate: RemovalGate): Promise<ReplicaDownload> {
    const isAtBoundary = holding(firstNeededOf(source), log.logEndOffset || -1);
    const manifest = source.manifest && (await unpack(source.pages, source.manifest, isAtBoundary));
    return new ReplicaDownload({ ...source, manifest }, log, gate);
  }

  private constructor(source: ReplicaSource, log: PartitionLog, gate: RemovalGate) {
    this.saved = source.saved;
    this.#source = source;
    this.#log = log;
    this.#gate = gate;
    this.#startOffset = localStartOf(source);
    const { startOffset, endOffset } = source.saved;
    assert(startOffset <= this.#startOffset && this.#startOffset <= endOffset, 'a log starts within its saved offsets');
  }

  /** The size of the objects of the log, including those that it already has. */
  get totalBytes(): number {
    return this.#bytesFrom(this.#startOffset);
  }

  get missingBytes(): number {
    return this.#bytesFrom(this.#nextOffset);
  }

  async *missingObjects(): AsyncGenerator<DataObject> {
    const { pages, manifest } = this.#source;
    if (manifest !== undefined) yield* objectsOf(pages, manifest, between(this.#nextOffset));
  }

  get #nextOffset(): number {
    return Math.max(this.#log.logEndOffset, this.#startOffset);
  }

  #bytesFrom(offset: number): number {
    return totalsOf(this.#source.manifest?.entries.filter(between(offset)) ?? []).sizeBytes;
  }

  /** Appends block by block, so that segments keep their configured size. */
  async append({ footer, batches }: LoadedObject): Promise<void> {
    const log = this.#log;
    for (const { position, sizeBytes } of footer.blocks) {
      let rest = batches.subarray(position, position + sizeBytes);
      for (const { header, bytes } of batchesOf(rest)) {
        if (header.lastOffset < this.#nextOffset) {
          rest = rest.subarray(bytes.length);
          continue;
        }
        // The start may lie inside the first batch, which is appended whole.
        if (log.sizeBytes === 0) await this.#gate.startDownloadAt(log, Math.min(header.baseOffset, this.#startOffset));
        this.#appendBatches(rest);
        break;
      }
    }
    // The disk works during the next downloads. A failure is permanent, so `finish` reports it.
    log.flush().catch(() => {});
  }

  /** Ends the open transactions, and makes the log durable. */
  async finish(outcomes: Outcomes, timeMs: number): Promise<void> {
    const { saved, manifest, state } = this.#source;
    const log = this.#log;
    await this.#gate.startDownloadAt(log, this.#startOffset);
    if (log.logEndOffset < saved.endOffset) this.#fail(`the batches end at ${log.logEndOffset}`);
    // The original cluster has written other batches at these offsets, in the epochs that followed the cut.
    const leaderEpoch = Math.max(saved.lastEpoch, state?.leaderEpoch ?? 0) + epochStep;
    for (const open of manifest?.open.slice(log.logEndOffset - saved.endOffset) ?? []) {
      const marker = encodeMarker({ ...open, outcome: await outcomes.of(saved, open), coordinatorEpoch: 0 }, timeMs);
      assignOffsets(marker, { baseOffset: log.logEndOffset, leaderEpoch, logAppendTimeMs: undefined });
      this.#appendBatches(marker);
    }
    assert(log.logEndOffset >= saved.endOffset + (manifest?.open.length ?? 0), 'every open transaction has a marker');
    await log.flush();
  }

  #appendBatches(batches: Uint8Array): void {
    const fetchOffset = this.#log.logEndOffset;
    const { kind } = this.#log.followerAppender.append(batches, { fetchOffset });
    if (kind !== 'appended') this.#fail(`${kind} after offset ${fetchOffset}`);
  }

  #fail(reason: string): never {
    throw new RestoreError(`the backup of ${this.saved.topic}-${this.saved.partition} is not a valid log: ${reason}`);
  }
}

/** A tiered partition leaves its remote records in the store, except for open transactions and the last object. */
function firstNeededOf({ saved, manifest, state }: ReplicaSource): number {
  if (state?.retainedFrom === undefined) return saved.startOffset;
  return Math.min(state.deletedBelow ?? 0, manifest?.open[0]?.firstOffset ?? saved.endOffset - 1);
}

function localStartOf(source: ReplicaSource): number {
  const { saved, manifest } = source;
  if (manifest === undefined) return saved.endOffset;
  return Math.max(saved.startOffset, manifest.entries.find(between(firstNeededOf(source)))?.baseOffset ?? 0);
}
