/**
 * A long manifest keeps its first and its last objects, where retention and new rounds change it. Between them is one
 * page, the index, which lists full pages of all levels. Most rounds therefore neither read nor write a page.
 *
 * ```
 * manifest: object object index object object
 * index:    page(1) page(2) page(3) page(3) page(2) page(1) page(1)
 * ```
 */
import { assert } from '@naru/runtime';
import { hashOf } from './document.ts';
import {
  type DataObject,
  type Entry,
  encodePage,
  indexLevel,
  isPage,
  levelOf,
  type Manifest,
  type Page,
  type PageContent,
  type PartitionId,
  totalsOf,
} from './manifest.ts';

export interface PageSource {
  loadPage(partition: PartitionId, page: Page): Promise<PageContent>;
}

export interface PackedManifest {
  readonly manifest: Manifest;
  /** The pages that the store does not have yet. */
  readonly added: readonly { readonly page: Page; readonly bytes: Uint8Array }[];
}

/**
 * Yields the pages and data objects of a manifest in the order of their offsets, each page before it is loaded. An
 * entry that is not wanted is skipped with all that it lists.
 */
export async function* walk(
  source: PageSource,
  manifest: Manifest,
  isWanted: (entry: Entry) => boolean | Promise<boolean> = () => true,
): AsyncGenerator<Entry> {
  const ahead = manifest.entries.toReversed();
  for (let entry = ahead.pop(); entry !== undefined; entry = ahead.pop()) {
    const verdict = isWanted(entry);
    if (verdict === false || !(await verdict)) continue;
    yield entry;
    if (isPage(entry))
      for (const each of (await source.loadPage(manifest, entry)).entries.toReversed()) ahead.push(each);
  }
}

/** Like `walk`, but yields only the data objects. */
export async function* objectsOf(...what: Parameters<typeof walk>): AsyncGenerator<DataObject> {
  for await (const entry of walk(...what)) if (!isPage(entry)) yield entry;
}

/** Selects the entries that have offsets in a range. */
export function between(from: number, to = Number.POSITIVE_INFINITY): (entry: Entry) => boolean {
  return ({ baseOffset, endOffset }) => endOffset > from && baseOffset < to;
}

/** Selects the entries that have one of these offsets. */
export function holding(...offsets: readonly number[]): (entry: Entry) => boolean {
  return ({ baseOffset, endOffset }) => offsets.some((offset) => baseOffset <= offset && offset < endOffset);
}

/**
 * Returns an equivalent manifest in which the selected pages, at any depth, are replaced by their content. A page for
 * which the source returns undefined stays.
 */
export async function unpack(
  source: { loadPage(partition: PartitionId, page: Page): Promise<PageContent | undefined> },
  manifest: Manifest,
  isSelected: (page: Page, manifest: Manifest) => boolean = () => true,
): Promise<Manifest> {
  const contents = new Map<Entry, PageContent>();
  for (const entry of manifest.entries) {
    const content = isPage(entry) && isSelected(entry, manifest) && (await source.loadPage(manifest, entry));
    if (content) contents.set(entry, content);
  }
  if (contents.size === 0) return manifest;
  const entries = manifest.entries.flatMap((entry) => contents.get(entry)?.entries ?? entry);
  const epochs = [manifest, ...contents.values()].flatMap((each) => each.epochs).sort((a, b) => a.epoch - b.epoch);
  return unpack(source, { ...manifest, entries, epochs }, isSelected);
}

/** Gives a manifest the shape in which it is stored. A round without `pageEntries` stores a plain list. */
export async function pack(
  source: PageSource,
  manifest: Manifest,
  { round, pageEntries }: { readonly round: number; readonly pageEntries?: number | undefined },
): Promise<PackedManifest> {
  if (pageEntries === undefined) return { manifest: await unpack(source, manifest), added: [] };
  const firstPage = manifest.entries.findIndex(isPage);
  const headCount = firstPage < 0 ? pageEntries : firstPage;
  const rest = manifest.entries.slice(headCount).filter((entry) => levelOf(entry) !== indexLevel);
  const isDue = rest.length > pageEntries || rest.some(isPage);
  if (!isDue || manifest.entries.slice(-1).some(isPage)) return { manifest, added: [] };

  let { entries, epochs } = await unpack(source, manifest, ({ level }) => level === indexLevel);
  const added: { page: Page; bytes: Uint8Array }[] = [];
  const pageOf = (listed: readonly Entry[], level: number): Page => {
    const totals = totalsOf(listed);
    const own = epochs.filter(({ startOffset }) => totals.baseOffset <= startOffset && startOffset < totals.endOffset);
    // The last epoch stays outside, because it also applies to the offsets after the page.
    const moved = new Set(own.slice(0, -1));
    epochs = epochs.filter((each) => !moved.has(each));
    const bytes = encodePage({ entries: listed, epochs: [...moved] });
    const page = { ...totals, round, hash: hashOf(bytes), level, documentBytes: bytes.length };
    added.push({ page, bytes });
    return page;
  };
  const middle: Entry[] = [];
  for (const entry of entries.slice(headCount, -1)) {
    middle.push(entry);
    for (let level = levelOf(entry); middle.length >= pageEntries; level++) {
      if (middle.slice(-pageEntries).some((each) => levelOf(each) !== level)) break;
      middle.push(pageOf(middle.splice(-pageEntries), level + 1));
    }
  }
  const index = pageOf(middle.splice(0, middle.findLastIndex(isPage) + 1), indexLevel);
  entries = [...entries.slice(0, headCount), index, ...middle, ...entries.slice(-1)];
  assert(totalsOf(entries).sizeBytes === totalsOf(manifest.entries).sizeBytes, 'the pages list every object once');
  return { manifest: { ...manifest, entries, epochs }, added };
}
