import { type BatchHeader, batchesOf, type DecodedRecord, decodeRecords } from '@naru/record';
import { groupBy } from '@naru/runtime';
import type { Abort } from '../../backup-core/footer.ts';
import type { DataObject, Entry, Manifest } from '../../backup-core/manifest.ts';
import { objectsOf } from '../../backup-core/pages.ts';
import type { SavedPartition } from '../../backup-core/point.ts';
import { forEachConcurrently } from '../../log/concurrently.ts';
import { Outcomes } from './outcomes.ts';
import { objectsOfEach, readAhead } from './read-ahead.ts';
import type { SelectedPoint } from './selection.ts';
import { describeDamage, skippingDamage } from './verification.ts';

/** Reads from a point what a `read_committed` consumer would read after its restore. */
export class Extraction {
  readonly #selected: SelectedPoint;
  readonly #outcomes: Outcomes;
  readonly #onDamage: (problem: string) => void;

  /** `onDamage` is called for an unusable page or data object, which is skipped unless the call throws. */
  constructor(selected: SelectedPoint, onDamage: (problem: string) => void) {
    this.#selected = selected;
    this.#outcomes = new Outcomes(selected);
    this.#onDamage = onDamage;
  }

  /** Yields the records of one batch at a time. */
  async *read(saved: SavedPartition): AsyncGenerator<readonly DecodedRecord[]> {
    if (saved.manifest === undefined) return;
    const { backup } = this.#selected;
    const manifest = await backup.loadManifest(saved, saved.manifest);
    const aborts: Abort[] = [];
    for (const each of manifest.open) {
      if ((await this.#outcomes.of(saved, each)) === 'abort') aborts.push({ ...each, markerOffset: saved.endOffset });
    }
    const isAborted = await this.#abortFilter(saved, manifest, aborts);
    const pages = skippingDamage(backup, (error, page) => this.#onDamage(describeDamage(saved, error, page)));
    const downloads = readAhead(
      objectsOfEach([manifest], () => objectsOf(pages, manifest)),
      ({ object }) => backup.loadObject(saved, object).catch((error) => describeDamage(saved, error, object)),
    );
    for await (const [, loaded] of downloads) {
      if (typeof loaded === 'string') {
        this.#onDamage(loaded);
        continue;
      }
      for (const { header, bytes } of batchesOf(loaded.batches)) {
        if (header.isControl || (header.isTransactional && isAborted(header))) continue;
        yield [...decodeRecords(bytes)].filter(({ offset }) => offset >= saved.startOffset);
      }
    }
  }

  /** Adds the aborts of the footers to `aborts`. The result must be called in the order of the batches. */
  async #abortFilter(
    saved: SavedPartition,
    manifest: Manifest,
    aborts: Abort[],
  ): Promise<(header: BatchHeader) => boolean> {
    const undecided: { readonly from: number; readonly to: number }[] = [];
    const { backup } = this.#selected;
    const onError = (error: unknown, entry: Entry): undefined => {
      const { abortsFrom: from = 0, endOffset: to } = entry;
      this.#onDamage(`${describeDamage(saved, error, entry)}; it decides the transactions from offset ${from}`);
      undecided.push({ from, to });
    };
    const objects: DataObject[] = [];
    const hasAborts = ({ abortsFrom }: Entry): boolean => abortsFrom !== undefined;
    for await (const object of objectsOf(skippingDamage(backup, onError), manifest, hasAborts)) objects.push(object);
    await forEachConcurrently(objects, async (object) => {
      const footer = await backup.loadFooter(saved, object).catch((error) => onError(error, object));
      for (const abort of footer?.aborts ?? []) aborts.push(abort);
    });
    aborts.sort((a, b) => b.firstOffset - a.firstOffset);
    const byProducer = groupBy(aborts, ({ producerId }) => producerId);
    return ({ producerId, baseOffset }) => {
      if (undecided.some(({ from, to }) => from <= baseOffset && baseOffset < to)) return true;
      const ahead = byProducer.get(producerId) ?? [];
      while ((ahead.at(-1)?.markerOffset ?? baseOffset) < baseOffset) ahead.pop();
      return (ahead.at(-1)?.firstOffset ?? Number.POSITIVE_INFINITY) <= baseOffset;
    };
  }
}
