import { type ObjectStore, ObjectStoreError, wholeBody } from '@naru/runtime';
import { BackupStore } from '../../backup-core/backup-store.ts';
import { hashOf, type ObjectId } from '../../backup-core/document.ts';
import { commonEnd, extensionOf, wholeCopy } from '../../backup-core/extension.ts';
import { entryKey, objectKey, pointName, pointsFolder } from '../../backup-core/keys.ts';
import { type DataObject, type EpochStart, encodeManifest, type Manifest } from '../../backup-core/manifest.ts';
import { pack } from '../../backup-core/pages.ts';
import { encodePoint } from '../../backup-core/point.ts';

export const partitionId = { topicId: 'topic', partition: 0 };

/** The rounds of one partition in a store that counts its use. An object has ten offsets, and stands for 300 kB. */
export class SavedHistory {
  readonly objects = new Map<string, Uint8Array>();
  /** Without listings. */
  readonly used = { requests: 0, bytes: 0 };
  readonly store: BackupStore;
  /** What the manifest would be without pages. */
  plain: Manifest = wholeCopy({ ...partitionId, startOffset: 0, endOffset: 0 }).base;
  id: ObjectId = { round: 0, hash: '' };
  point: string | undefined;

  constructor() {
    const { objects, used } = this;
    const count = (bytes: Uint8Array): Buffer => {
      used.requests++;
      used.bytes += bytes.length;
      return Buffer.from(bytes);
    };
    const store: Pick<ObjectStore, 'put' | 'get' | 'delete' | 'list'> = {
      put: async (key, body) => void objects.set(key, count('read' in body ? await wholeBody(body) : body)),
      get: async (key, range) => {
        const bytes = objects.get(key);
        if (bytes === undefined) throw new ObjectStoreError('not-found', key);
        return count(range ? bytes.subarray(range.start, range.start + range.length) : bytes);
      },
      delete: async (key) => void objects.delete(key),
      list: async function* (prefix, afterKey = '') {
        for (const key of [...objects.keys()].filter((each) => each.startsWith(prefix) && each > afterKey).sort())
          yield { key, size: 0, isArchived: false };
      },
    };
    this.store = new BackupStore(store as ObjectStore, 'id');
  }

  /** Adds objects, of which every third begins a leader epoch, and keeps the last `retainedOffsets`. */
  async save(count: number, retainedOffsets: number, pageEntries?: number): Promise<void> {
    const { store, plain } = this;
    const terms = { round: this.id.round + 1, timeMs: 1, objectBytes: 1_000, pageEntries };
    const added = Array.from({ length: count }, (_, i) => objectAt(plain.endOffset + 10 * i, terms.round));
    const endOffset = plain.endOffset + 10 * count;
    const startOffset = Math.min(plain.endOffset, Math.max(plain.startOffset, endOffset - retainedOffsets));
    const cut = { ...partitionId, startOffset, endOffset };
    const extend = async (parent: Manifest, from: number): Promise<Manifest> => {
      const { base } = await extensionOf(store, parent, cut, from, terms);
      const epochs: EpochStart[] = added
        .filter(({ baseOffset }) => baseOffset % 30 === 0 || baseOffset === startOffset)
        .map(({ baseOffset }) => ({ epoch: 2 * Math.floor(baseOffset / 30), startOffset: baseOffset }));
      return { ...base, endOffset, entries: [...base.entries, ...added], epochs: [...base.epochs, ...epochs] };
    };
    const parent = this.point === undefined ? plain : await store.loadManifest(cut, this.id);
    const from = await commonEnd(store, parent, cut, plain.endOffset - 10, plain.epochs.slice(-2));
    const packed = await pack(store, await extend(parent, from), terms);
    this.plain = await extend(plain, plain.endOffset);
    for (const object of added) await store.put(entryKey(cut, object), new Uint8Array());
    for (const { page, bytes } of packed.added) await store.put(entryKey(cut, page), bytes);
    const bytes = encodeManifest(packed.manifest);
    this.id = { round: terms.round, hash: hashOf(bytes) };
    await store.put(objectKey(cut, this.id, 'manifest'), bytes);
    const partitions = [{ ...cut, topic: 't', lastEpoch: 0, sizeBytes: 0, manifest: this.id, isBehind: false }];
    const header = { ...terms, kind: 'scheduled', parentHash: this.point?.slice(-32) } as const;
    const point = encodePoint({ ...header, clusterId: 'cluster', partitions, tree: [] });
    this.point = pointName(header, hashOf(point));
    await store.put(pointsFolder + this.point, point);
  }
}

function objectAt(baseOffset: number, round: number): DataObject {
  return {
    round,
    hash: String(baseOffset).padStart(32, '0'),
    baseOffset,
    endOffset: baseOffset + 10,
    sizeBytes: 300_000 + (baseOffset % 70),
    footerBytes: 200,
    maxTimestampMs: baseOffset % 110 === 0 ? -1 : baseOffset + ((7 * baseOffset) % 90),
    savedMs: baseOffset + 50,
    abortsFrom: undefined,
  };
}
