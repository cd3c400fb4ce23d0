// A change describes its table as it was, and the catalog as it is. These functions match the two.
import { ConnectError } from '../../api/errors.ts';
import { type Definition, fullName, indexed } from './catalog.ts';
import type { Layout, StoredColumn } from './layout.ts';
import type { Relation } from './pgoutput.ts';
import { type Config, customKeys } from './settings.ts';

export interface Versions {
  readonly relation: Relation;
  /** The transaction of the change, or null for a snapshot. */
  readonly xid: number | null;
  /** The table shortly before the change, if that is known. */
  readonly earlier: Layout | undefined;
  /** The table now, unless it has been dropped. */
  readonly current: Definition | undefined;
  /** The numbers of the columns that the publication leaves out. */
  readonly omitted: ReadonlySet<number>;
}

/**
 * Returns the position of a column in the tuples, or -1. Names can change, so the position is counted unless a column
 * before it has been dropped or is left out.
 */
export function positionOf({ relation, current, earlier, omitted }: Versions, { name, number }: StoredColumn): number {
  const sent = current?.columns.filter((one) => !one.isGenerated && !omitted.has(one.number));
  const named = (text: string | undefined): number => relation.columns.findIndex((one) => one.name === text);
  const found = named(name);
  const former = named(earlier?.columns.find((one) => one.number === number)?.name);
  if (found >= 0 && (former === found || earlier === undefined)) return found;
  if (sent?.[number - 1]?.number === number) return number <= relation.columns.length ? number - 1 : -1;
  return found >= 0 ? found : former;
}

/** Returns the positions of the primary key at the time of the change, or undefined if they cannot be told. */
export function primaryKey(versions: Versions): number[] | undefined {
  const { current, earlier, xid, omitted } = versions;
  const sent = current?.columns.filter(({ number }) => !omitted.has(number)) ?? [];
  const now = current ? indexed(current, 'keyIndex', sent) : [];
  // Transaction ids wrap around at 32 bits.
  const isNewer = xid !== null && ((Number(current?.keyXid) - xid) | 0) > 0;
  const keys = (isNewer ? [earlier?.key ?? [], now] : [now, earlier?.key ?? []]).filter((key) => key.length > 0);
  const found = keys.map((key) => key.map((one) => positionOf(versions, one))).find((key) => !key.includes(-1));
  return found ?? (keys.length === 0 || earlier?.key.length === 0 ? [] : undefined);
}

/** The key of records is the primary key, unless deletes identify their rows by other columns. */
export function recordKey(relation: Relation, primary: number[] | undefined, config: Config): number[] | undefined {
  const custom = customKeys(config['message.key.columns'])(fullName(relation))?.map((name) => {
    const position = relation.columns.findIndex((one) => one.name === name);
    if (position >= 0) return position;
    throw new ConnectError(`message.key.columns names the column ${name}, which ${fullName(relation)} does not have`);
  });
  const rank = (position: number): number => primary?.indexOf(position) ?? -1;
  const identity = identityOf(relation).sort((a, b) => rank(a) - rank(b));
  const coversPrimary = relation.identity === 'i' && primary?.length && primary.every((one) => identity.includes(one));
  return custom ?? (identity.length === 0 || coversPrimary ? primary : identity);
}

/** Returns the positions of the replica identity if that is an index. */
export function identityOf({ identity, columns }: Relation): number[] {
  return identity === 'f' ? [] : columns.flatMap(({ isIdentity }, position) => (isIdentity ? [position] : []));
}
