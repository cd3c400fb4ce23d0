import type { Znode, Zxid } from '@naru/coordinator-client';
import { longWorkOf, type ObjectBody } from '@naru/runtime';
import { longStepBytes } from '../backup-core/backup-store.ts';
import { hashOfChunks } from '../backup-core/document.ts';
import { encodeZnodes, type NewPoint, piecesOf } from '../backup-core/point.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import type { BackupContext } from './backup-context.ts';
import type { Spool } from './spool.ts';

/**
 * The persistent znodes at one zxid, on their way from the coordinators into a point. The caller must close it.
 * See row 114.
 */
export class TreeCopy {
  /** The same state as an image. It is known when the first znodes arrive. */
  readonly image: Promise<MetadataImage>;
  readonly completed: Promise<void>;
  readonly #context: BackupContext;
  readonly #spool: Spool;
  readonly #closing = new AbortController();

  constructor(context: BackupContext) {
    this.#context = context;
    this.#spool = context.newSpool('round');
    let onImage: (image: MetadataImage) => void;
    this.completed = this.#read((image) => onImage(image));
    this.image = new Promise((resolve, reject) => {
      onImage = resolve;
      this.completed.catch(reject);
    });
  }

  /** The stored form of a point with this tree. */
  async encode(point: NewPoint): Promise<{ readonly body: ObjectBody; readonly hash: string }> {
    await this.completed;
    let length = 0;
    const hash = await hashOfChunks(this.#chunksOf(point), (chunk) => {
      length += chunk.length;
    });
    return { body: { length, read: () => this.#chunksOf(point) }, hash };
  }

  close(): void {
    this.#closing.abort();
    this.#spool.close();
  }

  /**
   * The publisher watches through the same session. When the first part arrives, it has therefore received every change
   * up to the zxid of the tree and none after it, so no second image has to be built.
   */
  async #read(onImage: (image: MetadataImage) => void): Promise<void> {
    const { znode, publisher } = this.#context;
    let imageZxid: Zxid | undefined;
    const onPart = (nodes: readonly Znode[], zxid: Zxid): void => {
      const isFirst = imageZxid === undefined;
      imageZxid ??= publisher.image.zxid;
      const changedZxid = nodes.reduce((last, { stat }) => Math.max(last, stat.mzxid, stat.pzxid), 0);
      if (imageZxid < changedZxid || imageZxid > zxid) throw new Error('the metadata of this broker is not current');
      if (isFirst) onImage(publisher.image);
      const persistent = nodes.filter(({ stat }) => stat.ephemeralOwner === '');
      this.#spool.append(encodeZnodes(persistent, this.#spool.length === 0));
    };
    await znode.scanTree(onPart, this.#closing.signal);
  }

  async *#chunksOf(point: NewPoint): AsyncGenerator<Uint8Array> {
    for (const piece of piecesOf(point)) {
      yield* piece === 'tree' ? this.#spool.read() : [piece];
      if (piece.length >= longStepBytes) await longWorkOf(this.#context.runtime).next();
    }
  }
}
