import { type BatchHeader, batchesOf, type DecodedRecord, decodeRecords } from '@naru/record';
import { groupBy } from '@naru/runtime';
import type { Abort } from '../../backup/core/footer.ts';
import type { DataObject } from '../../backup/core/manifest.ts';
import type { SavedPartition } from '../../backup/core/point.ts';
import { forEachConcurrently } from '../../log/concurrently.ts';
import { Outcomes } from './outcomes.ts';
import { readAhead } from './read-ahead.ts';
import type { SelectedPoint } from './selection.ts';
import { describeDamage } from './verification.ts';

/** Reads from a point what a `read_committed` consumer would read after its restore. */
export class Extraction {
  readonly #selected: SelectedPoint;
  readonly #outcomes: Outcomes;
  readonly #onDamage: (problem: string) => void;

  /** `onDamage` is called for an unusable data object, which is skipped unless the call throws. */
  constructor(selected: SelectedPoint, onDamage: (problem: string) => void) {
    this.#selected = selected;
    this.#outcomes = new Outcomes(selected);
    this.#onDamage = onDamage;
  }

  /** Yields the records of one batch at a time. */
  async *read(saved: SavedPartition): AsyncGenerator<readonly DecodedRecord[]> {
    if (saved.manifest === undefined) return;
    const { backup } = this.#selected;
    const { objects, open } = await backup.loadManifest(saved, saved.manifest);
    const aborts: Abort[] = [];
    for (const each of open) {
      if ((await this.#outcomes.of(saved, each)) === 'abort') aborts.push({ ...each, markerOffset: saved.endOffset });
    }
    const isAborted = await this.#abortFilter(saved, objects, aborts);
    const downloads = readAhead(
      objects.map((object) => ({ object })),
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
    objects: readonly DataObject[],
    aborts: Abort[],
  ): Promise<(header: BatchHeader) => boolean> {
    const undecided: { readonly from: number; readonly to: number }[] = [];
    await forEachConcurrently(objects, async (object) => {
      const { abortsFrom: from, endOffset: to } = object;
      if (from === undefined) return;
      try {
        for (const abort of (await this.#selected.backup.loadFooter(saved, object)).aborts) aborts.push(abort);
      } catch (error) {
        this.#onDamage(`${describeDamage(saved, error, object)}; it decides the transactions from offset ${from}`);
        undecided.push({ from, to });
      }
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
