import { isDeepStrictEqual } from 'node:util';
import { crc32 } from 'node:zlib';
import {
  assert,
  type ByteRange,
  isObjectStoreError,
  type ListedObject,
  type ObjectBody,
  type ObjectStore,
} from '@naru/runtime';
import { BackupObjectError, decodeDocument, encodeDocument, hashOf, hashOfChunks, type ObjectId } from './document.ts';
import { decodeSlice, outlineOf } from './earlier/outline.ts';
import { type Block, decodeFooter, type Footer } from './footer.ts';
import {
  entryKey,
  kindOf,
  type ListedPoint,
  markersFolder,
  objectKey,
  padded,
  parsePointName,
  partitionsFolder,
  pointsFolder,
} from './keys.ts';
import {
  type DataObject,
  decodeManifest,
  decodePage,
  levelOf,
  type Manifest,
  type Page,
  type PageContent,
  type PartitionId,
  totalsOf,
} from './manifest.ts';
import { type Point, PointDecoder } from './point.ts';

const searchedFoldersMax = 100;
/** Work on this many bytes gets a turn of the event loop to itself. */
export const longStepBytes = 65_536;
/** A point is downloaded in ranges, and each range is processed in chunks. */
const rangeBytes = 2 * 1024 * 1024;
const chunkBytes = 256 * 1024;

/** The verified content of a data object. */
export interface LoadedObject {
  readonly footer: Footer;
  readonly batches: Uint8Array;
}

/** Returns the ids of the backups in a store. */
export async function listBackups(store: ObjectStore): Promise<string[]> {
  const ids: string[] = [];
  for await (const { key } of store.list(markersFolder)) ids.push(key.slice(markersFolder.length));
  return ids.length > 0 ? ids : unmarkedBackups(store);
}

/** Reads the first key of each folder, because a lost marker must not hide a backup from a restore. */
async function unmarkedBackups(store: ObjectStore): Promise<string[]> {
  const ids: string[] = [];
  let afterKey: string | undefined;
  for (let count = 0; count < searchedFoldersMax; count++) {
    const first = await store.list('', afterKey)[Symbol.asyncIterator]().next();
    if (first.done) break;
    const [folder = ''] = first.value.key.split('/');
    if (/^[\da-f]{16}$/.test(folder)) ids.push(folder);
    // This digit follows the slash.
    afterKey = `${folder}0`;
  }
  return ids;
}

/**
 * One backup in a store. Everything that it returns is verified by a chain of hashes that begins with the name of a
 * point. The methods throw `BackupObjectError` and `ObjectStoreError`. See row 105.
 */
export class BackupStore {
  readonly id: string;
  readonly #store: ObjectStore;
  readonly #nextTurn: (() => Promise<void>) | undefined;

  /** With `nextTurn`, large documents are decoded in separate turns of the event loop. */
  constructor(store: ObjectStore, id: string, nextTurn?: () => Promise<void>) {
    this.#nextTurn = nextTurn;
    this.id = id;
    this.#store = store;
  }

  /** Oldest first. A point is usable as soon as it is listed, even if its runner has failed before the commit. */
  async listPoints(afterRound = -1): Promise<ListedPoint[]> {
    const points: ListedPoint[] = [];
    for await (const key of this.list(pointsFolder, pointsFolder + padded(afterRound + 1))) {
      const point = parsePointName(key.slice(pointsFolder.length));
      if (point !== undefined) points.push(point);
    }
    return points.sort((a, b) => a.round - b.round || a.timeMs - b.timeMs);
  }

  /** What the visitors receive is verified only when the call has succeeded. */
  async loadPoint(name: string, ...visitors: ConstructorParameters<typeof PointDecoder>): Promise<Point> {
    const key = this.#keyOf(pointsFolder + name);
    const listed = parsePointName(name);
    if (listed === undefined) throw new BackupObjectError('missing', key, 'this is not the name of a point');
    const decoder = new PointDecoder(...visitors);
    await this.verifyDocument(pointsFolder + name, listed.hash, (chunk) => decoder.push(chunk));
    return decoder.end(key);
  }

  /** Throws unless the store has the committed point of the backup, or its marker before the first point. */
  async checkIsCurrent(point: string | undefined): Promise<void> {
    await (point === undefined
      ? this.readMarker()
      : this.#get(this.#keyOf(pointsFolder + point), { start: 0, length: 1 }));
  }

  async loadManifest(partition: PartitionId, id: ObjectId): Promise<Manifest> {
    const key = this.#keyOf(objectKey(partition, id, 'manifest'));
    return decodeManifest(key, await this.#getManifest(key, id));
  }

  /** Like `loadManifest`, but the result is small in every format. It serves only to read records. */
  async loadOutline(partition: PartitionId, id: ObjectId): Promise<Manifest> {
    const key = this.#keyOf(objectKey(partition, id, 'manifest'));
    const bytes = await this.#getManifest(key, id);
    return outlineOf(decodeManifest(key, bytes), id, bytes);
  }

  async loadPage(partition: PartitionId, page: Page): Promise<PageContent> {
    const key = this.#keyOf(entryKey(partition, page));
    const { slice, documentBytes: length } = page;
    const bytes = verified(key, await this.#get(key, slice && { start: slice.position, length }), slice ?? page);
    const content = slice ? decodeSlice(key, bytes) : decodePage(key, bytes);
    const isBelow = content.entries.every((entry) => levelOf(entry) < page.level);
    if (isBelow && isDeepStrictEqual(page, { ...page, ...totalsOf(content.entries) })) return content;
    throw new BackupObjectError('damaged', key, 'its content does not match the entry that names it');
  }

  async loadFooter(partition: PartitionId, object: DataObject): Promise<Footer> {
    const key = this.#keyOf(objectKey(partition, object, 'data'));
    // One more byte shows an object that is too long.
    const bytes = await this.#get(key, { start: object.sizeBytes, length: object.footerBytes + 1 });
    return decodeFooter(key, verified(key, bytes, object));
  }

  /** Returns the batches of one or more adjacent blocks, with one request. */
  async loadBlocks(partition: PartitionId, object: DataObject, blocks: readonly Block[]): Promise<Uint8Array> {
    const key = this.#keyOf(objectKey(partition, object, 'data'));
    const length = blocks.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    return verifiedBlocks(key, await this.#get(key, { start: blocks[0]?.position ?? 0, length }), blocks);
  }

  async loadObject(partition: PartitionId, object: DataObject): Promise<LoadedObject> {
    const key = this.#keyOf(objectKey(partition, object, 'data'));
    return decodeDataObject(key, await this.#get(key), object);
  }

  writeMarker(clusterId: string): Promise<void> {
    return this.#store.put(markersFolder + this.id, encodeDocument({ cluster_id: clusterId }));
  }

  deleteMarker(): Promise<void> {
    return this.#store.delete(markersFolder + this.id);
  }

  /** Returns the id of the cluster that has last enabled the backup. */
  async readMarker(): Promise<string> {
    const key = markersFolder + this.id;
    return decodeDocument(key, await this.#get(key), (fields) => fields.text('cluster_id'));
  }

  // The following keys are relative to the backup, as in `keys.ts`.

  async verifyDocument(relative: string, hash: string, visit?: (chunk: Uint8Array) => void): Promise<void> {
    const key = this.#keyOf(relative);
    if ((await hashOfChunks(this.#chunksOf(key), visit)) !== hash) throw wrongHash(key);
  }

  /** Unlike everything else, the result is not verified. */
  read(key: string, range?: ByteRange): Promise<Buffer> {
    return this.#get(this.#keyOf(key), range);
  }

  put(key: string, body: Uint8Array | ObjectBody): Promise<void> {
    assert(kindOf(key) !== undefined, 'every kind of object is in the table of keys');
    return this.#store.put(this.#keyOf(key), body);
  }

  delete(key: string): Promise<void> {
    return this.#store.delete(this.#keyOf(key));
  }

  async *list(prefix: string, afterKey = ''): AsyncGenerator<string> {
    for await (const { key } of this.listSizes(prefix, afterKey)) yield key;
  }

  async *listSizes(prefix: string, afterKey: string): AsyncGenerator<ListedObject> {
    for await (const listed of this.#store.list(this.#keyOf(prefix), afterKey ? this.#keyOf(afterKey) : undefined))
      yield { ...listed, key: listed.key.slice(this.id.length + 1) };
  }

  #keyOf(relative: string): string {
    return `${this.id}/${relative}`;
  }

  async *#chunksOf(key: string): AsyncGenerator<Uint8Array> {
    for (let start = 0; ; start += rangeBytes) {
      const range = await this.#get(key, { start, length: rangeBytes });
      for (let at = 0; at < range.length; at += chunkBytes) {
        if (range.length >= longStepBytes) await this.#nextTurn?.();
        yield range.subarray(at, at + chunkBytes);
      }
      if (range.length !== rangeBytes) return;
    }
  }

  async #getManifest(key: string, id: ObjectId): Promise<Uint8Array> {
    const bytes = await this.#get(key);
    if (bytes.length >= longStepBytes) await this.#nextTurn?.();
    return verified(key, bytes, id);
  }

  async #get(key: string, range?: ByteRange): Promise<Buffer> {
    try {
      return await this.#store.get(key, range);
    } catch (error) {
      // An archived point stays an error of the store, so that nothing passes over it.
      if (isObjectStoreError(error, 'archived') && key.startsWith(this.#keyOf(partitionsFolder)))
        throw new BackupObjectError('archived', key, error.message);
      const isMissing = isObjectStoreError(error, 'not-found');
      throw isMissing ? new BackupObjectError('missing', key, 'the store does not have it') : error;
    }
  }
}

/** Throws `BackupObjectError`. */
export function decodeDataObject(key: string, bytes: Uint8Array, object: DataObject): LoadedObject {
  const footer = decodeFooter(key, verified(key, bytes.subarray(object.sizeBytes), object));
  return { footer, batches: verifiedBlocks(key, bytes.subarray(0, object.sizeBytes), footer.blocks) };
}

function verified(key: string, bytes: Uint8Array, { hash }: Pick<ObjectId, 'hash'>): Uint8Array {
  if (hashOf(bytes) !== hash) throw wrongHash(key);
  return bytes;
}

function wrongHash(key: string): BackupObjectError {
  return new BackupObjectError('damaged', key, 'its content does not match its hash');
}

function verifiedBlocks(key: string, bytes: Uint8Array, blocks: readonly Block[]): Uint8Array {
  let at = 0;
  for (const { position, sizeBytes, crc } of blocks) {
    if (crc32(bytes.subarray(at, at + sizeBytes)) !== crc) {
      throw new BackupObjectError('damaged', key, `the block at position ${position} does not match its CRC`);
    }
    at += sizeBytes;
  }
  if (at !== bytes.length) throw new BackupObjectError('damaged', key, 'its size does not match its footer');
  return bytes;
}
