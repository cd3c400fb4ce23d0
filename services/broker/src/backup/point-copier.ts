import {
  assert,
  checkObject,
  isObjectStoreError,
  longWorkOf,
  type ObjectBody,
  type ObjectStore,
  Slots,
} from '@naru/runtime';
import { BackupStore, decodeDataObject } from '../backup-core/backup-store.ts';
import { BackupObjectError, hashOf, type ObjectId, unlessUnusable } from '../backup-core/document.ts';
import { entryKey, type ListedPoint, objectKey, pointsFolder } from '../backup-core/keys.ts';
import { type DataObject, decodeManifest, decodePage, type Entry, partitionKey } from '../backup-core/manifest.ts';
import { between, objectsOf, type PageSource } from '../backup-core/pages.ts';
import type { Point, SavedPartition } from '../backup-core/point.ts';
import { forEachConcurrently } from '../log/concurrently.ts';
import type { BackupContext } from './backup-context.ts';

/** With objects of the default size, these limits allow 48 MiB. */
const smallBytesMax = 512 * 1024;
const smallCopiesMax = 32;
const largeCopiesMax = 4;
const objectsPerStep = 64;
/** The further gaps of a partition are merged, and the objects between them are then read again. */
const gapsMax = 64;
const namedLacksMax = 3;

/** A backup in a store. */
export interface Side {
  readonly store: ObjectStore;
  readonly id: string;
}

export interface CopyOptions {
  readonly context: Pick<BackupContext, 'runtime' | 'newSpool'>;
  /** Without a source, nothing is written, and only the sizes of data objects are checked. */
  readonly source: Side | undefined;
  readonly target: Side;
  /** Runs each request. It may repeat it, or throw to end the copy. */
  readonly request: <Result>(call: () => Promise<Result>) => Promise<Result>;
  readonly progress: { checkedObjects: number; copiedBytes: number };
}

/** The objects of a point of which neither side has an intact copy. */
export interface Lacks {
  count: number;
  readonly firstKeys: string[];
}

/** The target has what a partition named in this round, except between the offsets of the gaps. */
interface Copied {
  readonly round: number;
  readonly gaps: readonly (readonly [from: number, to: number])[];
}

type Decode<Content> = (key: string, bytes: Uint8Array) => Content;

/**
 * Makes the points of one history whole in a target: it verifies each object there, and takes the others from the
 * source. Of the objects of earlier rounds, a point names only those that its predecessor names. Each point therefore
 * costs what is new in it, and the memory does not depend on the number of objects.
 */
export class PointCopier {
  readonly #options: CopyOptions;
  readonly #small = new Slots(smallCopiesMax);
  readonly #large = new Slots(largeCopiesMax);
  /** By `partitionKey`, for the partitions of the latest point. */
  readonly #copied = new Map<string, Copied>();
  #round = 0;

  constructor(options: CopyOptions) {
    this.#options = options;
  }

  /** Returns undefined if the point is unreadable or has just expired. The work still counts for the next one. */
  async copy(point: ListedPoint): Promise<Lacks | undefined> {
    assert(point.round >= this.#round, 'points are copied in the order of their history');
    this.#round = point.round;
    const { source, target } = this.#options;
    const load = (store: BackupStore): Promise<Point> => store.loadPoint(point.name);
    const present = await this.#ifIntact(target, load);
    const found = present ?? (await this.#ifIntact(source, load));
    if (found === undefined) return undefined;
    const { partitions } = found;
    const current = new Set(partitions.map(partitionKey));
    for (const known of this.#copied.keys()) if (!current.has(known)) this.#copied.delete(known);
    const lacks: Lacks = { count: 0, firstKeys: [] };
    await forEachConcurrently(partitions, (saved) => this.#copyPartition(saved, lacks));
    // The point comes last, so that an interrupted copy lists only what can be restored.
    return present !== undefined || (await this.#copyDocument(point)) ? lacks : undefined;
  }

  /** False if the point has expired. That explains any lacks, because expiry deletes a point before its objects. */
  async #copyDocument({ name, hash }: ListedPoint): Promise<boolean> {
    const { source, context } = this.#options;
    const body = await this.#ifIntact(source, async (store) => {
      const spool = context.newSpool('move');
      try {
        await store.verifyDocument(pointsFolder + name, hash, (chunk) => spool.append(chunk));
        return spool;
      } catch (error) {
        spool.close();
        throw error;
      }
    });
    if (body !== undefined) await this.#write(pointsFolder + name, body).finally(() => body.close());
    return body !== undefined;
  }

  /** No point names the quarantined segments, but they have the only copy of their records. */
  async copyQuarantine(source: BackupStore): Promise<void> {
    await this.#options.request(async () => {
      for await (const key of source.list('quarantine/')) await this.#ensure(key, () => true);
    });
  }

  async #copyPartition(saved: SavedPartition, lacks: Lacks): Promise<void> {
    const before = this.#copied.get(partitionKey(saved)) ?? { round: -1, gaps: [] };
    if (saved.manifest === undefined || (saved.manifest.round === before.round && before.gaps.length === 0)) return;
    const gaps: (readonly [number, number])[] = [];
    const note = (key: string, entry?: Entry): void => {
      if (++lacks.count <= namedLacksMax) lacks.firstKeys.push(key);
      if (entry === undefined) return;
      const offsets = [entry.baseOffset, entry.endOffset, ...gaps.splice(gapsMax).flat()];
      gaps.push([Math.min(...offsets), Math.max(...offsets)]);
    };
    const key = objectKey(saved, saved.manifest, 'manifest');
    const manifest = await this.#ensure(key, verifying(saved.manifest, decodeManifest));
    if (manifest === undefined) return note(key);
    const pages: PageSource = {
      loadPage: async (_, page) => {
        const content = await this.#ensure(entryKey(saved, page), verifying(page, decodePage));
        if (content === undefined) note(entryKey(saved, page), page);
        return content ?? { entries: [], epochs: [] };
      },
    };
    const copyAll = (objects: readonly DataObject[]): Promise<void> =>
      forEachConcurrently(objects, async (object) => {
        if (!(await this.#ensureData(entryKey(saved, object), object))) note(entryKey(saved, object), object);
      });
    const isDue = (entry: Entry): boolean =>
      entry.round > before.round || before.gaps.some((gap) => between(...gap)(entry));
    const due: DataObject[] = [];
    for await (const object of objectsOf(pages, manifest, isDue)) {
      if (due.push(object) === objectsPerStep) await copyAll(due.splice(0));
    }
    await copyAll(due);
    this.#copied.set(partitionKey(saved), { round: saved.manifest.round, gaps });
  }

  #ensureData(key: string, object: DataObject): Promise<boolean> {
    const { source, target, request, progress } = this.#options;
    const size = object.sizeBytes + object.footerBytes;
    return (source && size > smallBytesMax ? this.#large : this.#small).run(async () => {
      if (source) return (await this.#ensure(key, (_, bytes) => decodeDataObject(key, bytes, object))) !== undefined;
      progress.checkedObjects++;
      return (await request(() => checkObject(target.store, `${target.id}/${key}`, size))) === 'readable';
    });
  }

  async #ensure<Content>(key: string, decode: Decode<Content>): Promise<Content | undefined> {
    const { source, target, progress } = this.#options;
    const present = await this.#read(target, key, decode);
    const found = present ?? (await this.#read(source, key, decode));
    if (found !== undefined && present === undefined) await this.#write(key, found.bytes);
    progress.checkedObjects++;
    return found?.content;
  }

  #read<Content>(
    side: Side | undefined,
    key: string,
    decode: Decode<Content>,
  ): Promise<{ readonly bytes: Uint8Array; readonly content: Content } | undefined> {
    return this.#ifIntact(side, async (store) => {
      const bytes = await store.read(key);
      return { bytes, content: decode(key, bytes) };
    });
  }

  async #ifIntact<Result>(
    side: Side | undefined,
    read: (store: BackupStore) => Promise<Result>,
  ): Promise<Result | undefined> {
    if (side === undefined) return undefined;
    const { request, context } = this.#options;
    try {
      return await request(() => read(new BackupStore(side.store, side.id, () => longWorkOf(context.runtime).next())));
    } catch (error) {
      return isObjectStoreError(error, 'archived') ? undefined : unlessUnusable(error);
    }
  }

  async #write(key: string, bytes: Uint8Array | ObjectBody): Promise<void> {
    const { target, request, progress } = this.#options;
    await request(() => target.store.put(`${target.id}/${key}`, bytes));
    progress.copiedBytes += bytes.length;
  }
}

function verifying<Content>({ hash }: ObjectId, decode: Decode<Content>): Decode<Content> {
  return (key, bytes) => {
    if (hashOf(bytes) === hash) return decode(key, bytes);
    throw new BackupObjectError('damaged', key, 'its content does not match its hash');
  };
}
