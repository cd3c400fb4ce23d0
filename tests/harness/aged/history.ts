// The objects that many rounds leave of a tiered topic. Data objects and pages do not name their partition, so all
// partitions can share them.
import {
  decodePage,
  type Entry,
  encodeManifest,
  entryKey,
  hashOf,
  type Manifest,
  ManifestBuilder,
  objectKey,
  type PageSource,
  pack,
  type SavedPartition,
  savedBytesOf,
  walk,
} from '@naru/broker/backup';
import { BatchBuilder, batchesOf } from '@naru/record';
import { extensionOf, wholeCopy } from '../../../services/broker/src/backup-core/extension.ts';
import { assignOffsets } from '../../../services/broker/src/log/log-validator.ts';
import { range } from '../expensive-requests.ts';

export const roundMs = 300_000;
export const roundsPerDay = 288;
export const recordBytes = 60_000;
/** A partition receives 1 kB/s. */
export const usualRecordsPerRound = 5;

export interface HistoryShape {
  readonly partitions: number;
  /** The rounds whose records each point has. */
  readonly rounds: number;
  readonly points: number;
  readonly recordsPerRound: number;
  /** Undefined for format 1. */
  readonly pageEntries: number | undefined;
}

export interface HistoryPlan extends HistoryShape {
  readonly topicId: string;
  readonly lastRound: number;
  readonly lastMs: number;
}

export interface StoredObject {
  readonly size: number;
  readonly read: () => Uint8Array;
}

export const nameOf = (key: string): string => key.slice(key.lastIndexOf('/') + 1);
const value = Buffer.alloc(recordBytes, 'x');

export class History {
  readonly plan: HistoryPlan;
  /** The manifests of the first partition in all points, oldest first. */
  readonly points: { round: number; timeMs: number; manifest: Manifest; text: string }[] = [];
  /** The data objects and pages that the points name, by the last part of their keys. */
  readonly shared = new Map<string, StoredObject>();
  footerBytes = 0;
  readonly #hashes = new Map<number, string[]>();

  static async of(plan: HistoryPlan): Promise<History> {
    const history = new History(plan);
    await history.#replayRounds();
    return history;
  }

  private constructor(plan: HistoryPlan) {
    this.plan = plan;
  }

  get endOffset(): number {
    const { rounds, points, recordsPerRound } = this.plan;
    return (rounds + points - 1) * recordsPerRound;
  }

  timeOf(offset: number): number {
    return this.plan.lastMs - this.#roundsSince(offset) * roundMs;
  }

  /** The manifest of a partition in each point. */
  manifestsOf(partition: number): (StoredObject & { name: string; saved: Omit<SavedPartition, 'topic'> })[] {
    const hashes = this.#hashes.get(partition) ?? [];
    this.#hashes.set(partition, hashes);
    return this.points.map(({ round, manifest, text }, i) => {
      const read = (): Buffer => Buffer.from(text.replace('"partition":0', `"partition":${partition}`));
      hashes[i] ??= hashOf(read());
      const id = { round, hash: hashes[i] };
      const { topicId, startOffset, endOffset } = manifest;
      const summary = { startOffset, endOffset, lastEpoch: 0, sizeBytes: savedBytesOf(manifest), isBehind: false };
      const saved = { topicId, partition, ...summary, manifest: id };
      return {
        name: nameOf(objectKey(saved, id, 'manifest')),
        size: text.length + `${partition}`.length - 1,
        read,
        saved,
      };
    });
  }

  #roundsSince(offset: number): number {
    return Math.floor((this.endOffset - 1 - offset) / this.plan.recordsPerRound);
  }

  /** Each record is a batch, and has its offset as its key. */
  #batchesFrom(offset: number): Uint8Array[] {
    return range(this.plan.recordsPerRound).map((i) => {
      const builder = new BatchBuilder({ capacityBytes: recordBytes + 100 });
      builder.append(Buffer.from(`${offset + i}`), value, this.timeOf(offset));
      const batch = builder.close();
      assignOffsets(batch, { baseOffset: offset + i, leaderEpoch: 0, logAppendTimeMs: undefined });
      return batch;
    });
  }

  async #replayRounds(): Promise<void> {
    const { topicId, rounds, recordsPerRound, pageEntries, lastRound } = this.plan;
    const { shared } = this;
    let manifest = wholeCopy({ topicId, partition: 0, startOffset: 0, endOffset: 0 }).base;
    const name = (entry: Entry): string => nameOf(entryKey(manifest, entry));
    const pages: PageSource = {
      loadPage: async (_, page) => decodePage(name(page), (shared.get(name(page)) as StoredObject).read()),
    };
    for (let offset = 0; offset < this.endOffset; offset += recordsPerRound) {
      const [round, timeMs] = [lastRound - this.#roundsSince(offset), this.timeOf(offset)];
      const terms = { round, timeMs, objectBytes: 8 * 2 ** 20, pageEntries };
      const startOffset = offset - (rounds - 1) * recordsPerRound;
      if (startOffset > 0)
        manifest = (await extensionOf(pages, manifest, { ...manifest, startOffset }, offset, terms)).base;
      const builder = new ManifestBuilder(manifest, terms);
      for (const batch of this.#batchesFrom(offset))
        for (const { header } of batchesOf(batch)) builder.add(header, batch);
      const { object, footer } = builder.seal();
      this.footerBytes += footer.length;
      const read = (): Buffer => Buffer.concat([...this.#batchesFrom(offset), footer]);
      shared.set(name(object), { size: object.sizeBytes + footer.length, read });
      const packed = pageEntries === undefined ? undefined : await pack(pages, builder.manifest, terms);
      for (const { page, bytes } of packed?.added ?? [])
        shared.set(name(page), { size: bytes.length, read: () => bytes });
      manifest = packed?.manifest ?? builder.manifest;
      if (startOffset >= 0)
        this.points.push({ round, timeMs, manifest, text: Buffer.from(encodeManifest(manifest)).toString() });
      if (startOffset !== 0) continue;
      // Expiry has deleted the pages that only earlier points named.
      const named = new Set(await Array.fromAsync(walk(pages, manifest), name));
      for (const key of shared.keys()) if (!named.has(key)) shared.delete(key);
    }
  }
}
