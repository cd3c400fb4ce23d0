// DDL can change rows without any event. It is detected by comparing what is stored about a table with its catalog.
import type { Capture } from './capture.ts';
import { type CatalogColumn, type Definition, indexed } from './catalog.ts';
import type { Relation } from './pgoutput.ts';
import type { SurveyedTable } from './survey.ts';

export type StoredColumn = Pick<CatalogColumn, 'name' | 'number' | 'type' | 'xid' | 'labels' | 'collation'>;

export interface Layout extends Pick<Definition, 'lastNumber' | 'files' | 'membership'> {
  /** Undefined in the offsets of 0.4.0. */
  readonly links?: Definition['links'];
  /** The columns in values. */
  readonly columns: readonly StoredColumn[];
  /** The primary key. */
  readonly key: readonly StoredColumn[];
  /** The columns that order a snapshot. */
  readonly order: readonly StoredColumn[];
  /** The names of former columns, for which a copy may still have values. */
  readonly retired: readonly string[];
  /** The names in which the changes since this layout have differed from it. The DDL may have been undone since. */
  readonly disturbed: readonly string[];
}

const stored = (columns: readonly CatalogColumn[]): StoredColumn[] =>
  columns.map(({ name, number, type, xid, labels, collation }) => ({ name, number, type, xid, labels, collation }));

export function layoutOf(capture: Capture, { definition, columns, order }: SurveyedTable, old?: Layout): Layout {
  const included = columns.filter(({ name, number }) => capture.names.isIncluded(definition, name, number));
  const names = new Set(old && [...old.retired, ...old.disturbed, ...old.columns.map(({ name }) => name)]);
  return {
    lastNumber: definition.lastNumber,
    files: definition.files,
    membership: definition.membership,
    links: definition.links,
    columns: stored(included),
    key: stored(indexed(definition, 'keyIndex', columns)),
    order: stored(order),
    retired: [...names].filter((name) => !included.some((column) => column.name === name)),
    disturbed: [],
  };
}

/** Notes the columns that a change lacks, has in addition, or has with another type. */
export function disturbedBy(capture: Capture, relation: Relation, layout: Layout): Layout {
  type Typed = readonly Pick<StoredColumn, 'name' | 'type'>[];
  const without = (some: Typed, others: Typed): string[] =>
    some.filter((a) => !others.some((b) => a.name === b.name && a.type === b.type)).map(({ name }) => name);
  const sent = relation.columns.filter(({ name }) => capture.names.isIncluded(relation, name));
  const names = [...layout.disturbed, ...without(sent, layout.columns), ...without(layout.columns, sent)];
  return { ...layout, disturbed: [...new Set(names)] };
}

const isRewritten = (old: Layout, next: Layout): boolean =>
  Object.entries(old.files).some(([id, file]) => (next.files[id] ?? file) !== file);

/** A partition with an entry of its own stays published when it is detached from a published table. */
const isRepublished = (old: Layout, next: Layout): boolean =>
  old.membership !== next.membership && (old.links?.entry === undefined || old.links.entry !== next.links?.entry);

/** Returns why the rows may differ from their last events. A snapshot corrects that. */
export function whyOutdated(
  old: Layout,
  next: Layout,
  definition: Definition,
  hasUnknownPast: boolean,
): string | undefined {
  if (isRepublished(old, next)) return 'its publication has changed';
  const hasNewFile = isRewritten(old, next);
  const added = definition.columns.filter(({ number }) => number > old.lastNumber);
  // Between the two layouts, a column was added and then dropped or renamed.
  const hadTransient =
    added.length < next.lastNumber - old.lastNumber ||
    old.disturbed.some((name) => ![...old.columns, ...next.columns].some((column) => column.name === name));
  for (const { name, number, type, xid, labels } of next.columns) {
    const before = old.columns.find((column) => column.name === name);
    if (before?.number === number) {
      const isAltered = before.type !== type || !labels.startsWith(before.labels) || (hasNewFile && before.xid !== xid);
      if (isAltered || old.disturbed.includes(name)) return `the column ${name} was altered`;
    } else if (before !== undefined || number <= old.lastNumber || old.retired.includes(name) || hadTransient)
      return `the column ${name} was renamed, replaced or newly selected`;
    else if (hasNewFile || added.some((column) => column.name === name && column.initial !== null))
      return `the column ${name} was added with a value for the existing rows`;
    else if (hasUnknownPast) return `the column ${name} was added, and copies may have an older one of that name`;
  }
  return hasNewKey(old, next) ? 'its primary key has changed' : undefined;
}

/** Returns why writes may have had no events for a while, although the table looks as it did. */
export function whyUnobserved(old: Layout, next: Layout, mayHideWrites: boolean): string | undefined {
  const [link] = Object.entries(old.links ?? {}).find(([name, xid]) => (next.links?.[name] ?? xid) !== xid) ?? [];
  if (link?.startsWith('partition')) return 'a partition was detached and attached again';
  if (link !== undefined) return 'its publication has changed';
  if (!mayHideWrites || !isRewritten(old, next)) return undefined;
  return 'it was rewritten, by SET UNLOGGED or TRUNCATE, or harmlessly by VACUUM FULL or CLUSTER';
}

const hasNewKey = (old: Layout, next: Layout): boolean =>
  String(old.key.map(({ number }) => number)) !== String(next.key.map(({ number }) => number));

/** Returns why keys may have disappeared without delete events. Only a repair corrects that. */
export function whyRowsRemain(old: Layout, next: Layout, isTruncated: boolean): string | undefined {
  const parts = Object.keys(old.files);
  if (parts.some((id) => !(id in next.files))) return 'a partition was detached or dropped';
  if (isRepublished(old, next)) return 'its publication has changed';
  const isKeyAltered = old.key.some(({ xid, labels }, i) => {
    const column = next.key[i];
    return !column?.labels.startsWith(labels) || (column.xid !== xid && isRewritten(old, next));
  });
  if (isKeyAltered || hasNewKey(old, next)) return 'its primary key was altered';
  const isEmptied = parts.length > 1 && !isTruncated && isRewritten(old, next);
  return isEmptied ? 'a partition was truncated or rewritten' : undefined;
}
