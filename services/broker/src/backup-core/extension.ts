import { unlessUnusable } from './document.ts';
import { type DataObject, type EpochStart, isPage, type Manifest, type PartitionId } from './manifest.ts';
import { type BuildTerms, blockBytesOf } from './manifest-builder.ts';
import { between, holding, type PageSource, unpack } from './pages.ts';

/** The records of a partition that a point must contain. */
export interface CutRange extends PartitionId {
  readonly startOffset: number;
  readonly endOffset: number;
}

/** How a new manifest builds on its parent. */
export interface Extension {
  /** The objects that stay as they are. */
  readonly base: Manifest;
  /**
   * An object whose batches from the end of `base` to `fromOffset` are written again. They come from the store, because
   * the replicas may have deleted or compacted them.
   */
  readonly reopened: DataObject | undefined;
  /** The batches from this offset on come from the log. */
  readonly fromOffset: number;
}

export function wholeCopy({ topicId, partition, startOffset }: CutRange): Extension {
  const base = { topicId, partition, startOffset, endOffset: startOffset, epochs: [], open: [], entries: [] };
  return { base, reopened: undefined, fromOffset: startOffset };
}

/** The offset up to which a manifest has the records of a log. It is below the saved end after an unclean election. */
export async function commonEnd(
  source: PageSource,
  parent: Manifest,
  cut: CutRange,
  logStart: number,
  logEpochs: readonly EpochStart[],
): Promise<number> {
  // Two logs with the same epoch at an offset agree up to there, so the pages are needed only after a divergence.
  const pagesEnd = parent.entries.findLast(isPage)?.endOffset ?? 0;
  const end = firstDifference(parent, cut, Math.max(logStart, pagesEnd), logEpochs);
  if (end > pagesEnd) return end;
  return firstDifference(await unpack(source, parent, between(logStart)), cut, logStart, logEpochs);
}

function firstDifference(parent: Manifest, cut: CutRange, logStart: number, logEpochs: readonly EpochStart[]): number {
  const end = Math.min(parent.endOffset, cut.endOffset);
  const firstOf = (epochs: readonly EpochStart[]): number => epochs[0]?.startOffset ?? end;
  const comparableFrom = Math.max(cut.startOffset, logStart, firstOf(parent.epochs), firstOf(logEpochs));
  return [...parent.epochs, ...logEpochs]
    .map(({ startOffset }) => Math.max(startOffset, comparableFrom))
    .filter((offset) => epochAt(parent.epochs, offset) !== epochAt(logEpochs, offset))
    .reduce((lowest, offset) => Math.min(lowest, offset), end);
}

function epochAt(epochs: readonly EpochStart[], offset: number): number {
  return epochs.findLast(({ startOffset }) => startOffset <= offset)?.epoch ?? -1;
}

/** Keeps the records of the parent from the start of the cut to `fromOffset`. */
export async function extensionOf(
  source: PageSource,
  packed: Manifest,
  cut: CutRange,
  fromOffset: number,
  terms: BuildTerms,
): Promise<Extension> {
  const { startOffset } = cut;
  // An unusable page at the start must not stop the backup of new records. It stays until all its records are deleted.
  const parent = await unpack(
    { loadPage: (id, page) => source.loadPage(id, page).catch(unlessUnusable) },
    await unpack(source, packed, holding(fromOffset - 1)),
    holding(startOffset),
  );
  const entries = parent.entries.filter(between(startOffset, fromOffset));
  const [first] = entries;
  if (first === undefined || first.baseOffset > startOffset || fromOffset <= startOffset) return wholeCopy(cut);
  // Otherwise a slow partition would collect one tiny object in every round.
  const isSmall = (entries.at(-1) ?? first).sizeBytes < blockBytesOf(terms) / 2 && cut.endOffset > fromOffset;
  const reopened = isSmall || fromOffset < parent.endOffset ? (entries.pop() as DataObject) : undefined;
  const last = entries.at(-1);
  if (last === undefined) return { base: wholeCopy(cut).base, reopened, fromOffset };
  const firstEpoch = epochAt(parent.epochs, first.baseOffset);
  const epochs = parent.epochs.filter((each) => each.epoch >= firstEpoch && each.startOffset < last.endOffset);
  return { base: { ...parent, startOffset, endOffset: last.endOffset, epochs, entries }, reopened, fromOffset };
}
