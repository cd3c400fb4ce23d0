import { type RateLimit, Slots } from '@naru/runtime';
import type { BackupStore } from '../backup-core/backup-store.ts';
import { hashOf, unlessUnusable } from '../backup-core/document.ts';
import type { OpenTransaction } from '../backup-core/footer.ts';
import { entryKey, quarantineKey } from '../backup-core/keys.ts';
import type { DataObject, Manifest } from '../backup-core/manifest.ts';
import { replay } from '../backup-core/manifest-builder.ts';
import { mayWrite } from '../backup-core/ownership.ts';
import { holding, objectsOf } from '../backup-core/pages.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { BackupState } from '../metadata/backup-state.ts';
import { type BackupContext, thisCluster } from './backup-context.ts';
import { readLog } from './partition-job.ts';

/**
 * Writes an unusable data object again from the local log. It gets its old key, which repairs every point that names
 * it. The hash in that key proves the content, so any replica may do this without a witness.
 */
export class ObjectRepair {
  readonly #context: BackupContext;
  readonly #rates: Readonly<Record<'copy' | 'fetch', RateLimit>>;
  /** A repair has several copies of an object in memory. */
  readonly #slots = new Slots(1);

  constructor(context: BackupContext, rates: Readonly<Record<'copy' | 'fetch', RateLimit>>) {
    this.#context = context;
    this.#rates = rates;
  }

  /**
   * Returns whether the store now has the local records of the object. If they are not enough for a repair, and
   * `mayQuarantine`, they are stored as a segment file that no point names.
   */
  repair(log: PartitionLog, manifest: Manifest, object: DataObject, mayQuarantine = false): Promise<boolean> {
    const { logger, storeOf, signal } = this.#context;
    const { topic, partition } = log;
    const attempt = async (): Promise<boolean> => {
      const [from, to] = [Math.max(object.baseOffset, log.logStartOffset), object.endOffset];
      const state = from < to && to <= log.logEndOffset ? await this.#writableState() : undefined;
      if (state === undefined) return false;
      const store = storeOf(state);
      await store.checkIsCurrent(state.point);
      const chunks: Buffer[] = [];
      for await (const chunk of readLog({ log, step: async () => {} }, from, to)) chunks.push(Buffer.from(chunk));
      const local = Buffer.concat(chunks.splice(0));
      const bytes = await this.#rebuild(state, manifest, object, local);
      if (bytes === undefined && !mayQuarantine) return false;
      const key = bytes ? entryKey(log, object) : quarantineKey(log, from, hashOf(local));
      await this.#rates.copy.take((bytes ?? local).length, signal);
      await store.put(key, bytes ?? local);
      if (bytes) logger.error({ topic, partition, from, to, key }, 'uploaded an unusable object of the backup again');
      else logger.error({ topic, partition, from, to, key }, 'quarantined the rest of an unusable object in the store');
      return true;
    };
    return this.#slots.run(attempt).catch((err: unknown) => {
      logger.warn({ topic, partition, err }, 'could not upload an unusable object of the backup again');
      return false;
    });
  }

  /** B7: a restored cluster may not have noticed yet that it is suspended. */
  async #writableState(): Promise<BackupState | undefined> {
    const state = await this.#context.znode.read();
    return state && mayWrite(state, await thisCluster(this.#context)) ? state : undefined;
  }

  async #rebuild(
    state: BackupState,
    manifest: Manifest,
    object: DataObject,
    local: Buffer,
  ): Promise<Buffer | undefined> {
    const store = this.#context.storeOf(state);
    // The batches that have left the disk may be intact in the damaged object.
    const length = object.sizeBytes - local.length;
    await this.#rates.fetch.take(Math.max(0, length), this.#context.signal);
    const head =
      length > 0 && (await store.read(entryKey(manifest, object), { start: 0, length }).catch(unlessUnusable));
    const batches = head ? Buffer.concat([head, local]) : local;
    if (batches.length !== object.sizeBytes) return undefined;
    const withFooter = (open: readonly OpenTransaction[] = []): Buffer | undefined => {
      try {
        const { footer } = replay(batches, open, state.objectBytes);
        return hashOf(footer) === object.hash ? Buffer.concat([batches, footer]) : undefined;
      } catch {
        // The head is unverified, and need not consist of batches.
        return undefined;
      }
    };
    return withFooter() ?? withFooter(await this.#openBefore(store, manifest, object).catch(unlessUnusable));
  }

  async #openBefore(store: BackupStore, manifest: Manifest, object: DataObject): Promise<readonly OpenTransaction[]> {
    const own = await store.loadFooter(manifest, object).catch(unlessUnusable);
    if (own !== undefined) return own.openBefore;
    for await (const previous of objectsOf(store, manifest, holding(object.baseOffset - 1))) {
      await this.#rates.fetch.take(previous.sizeBytes, this.#context.signal);
      const { batches, footer } = await store.loadObject(manifest, previous);
      return replay(batches, footer.openBefore).open;
    }
    return [];
  }
}
