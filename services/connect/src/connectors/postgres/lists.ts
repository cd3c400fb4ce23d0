// The include and exclude lists, and the rule that each of their entries names something.
import { misspelled } from '@naru/config';
import { ConnectError } from '../../api/errors.ts';
import { isSlip } from '../../data/spelling.ts';
import { problemOf } from '../../data/values.ts';
import { type Config, nameFilter } from './settings.ts';

export type ListKind = 'schema' | 'table' | 'column';

export interface Entry {
  readonly kind: ListKind;
  readonly setting: `${ListKind}.${'include' | 'exclude'}.list`;
  readonly pattern: string;
  matches(name: string): boolean;
}

export function entriesOf(config: Config): Entry[] {
  return (['schema', 'table', 'column'] as const).flatMap((kind) =>
    ([`${kind}.include.list`, `${kind}.exclude.list`] as const).flatMap((setting) =>
      config[setting].map((pattern) => ({ kind, setting, pattern, matches: nameFilter([pattern], []) })),
    ),
  );
}

/** Returns the name that an entry spells out, with or without escaped dots. */
export const literalOf = ({ pattern }: Entry): string => pattern.replace(/\\\.|\[\.\]/g, '.');

/** Returns a test for each part of a pattern that ends before a dot. */
function prefixesOf(pattern: string): ((name: string) => boolean)[] {
  return [...pattern.matchAll(/\\\.|\[\.\]|\.(?![*+?{])/g)].flatMap(({ index }) => {
    const text = ['', ')', '))'].map((end) => pattern.slice(0, index) + end).find(isPattern);
    return text === undefined ? [] : nameFilter([text], []);
  });
}

const isPattern = (text: string): boolean => problemOf(() => nameFilter([text], [])) === undefined;

/** Throws for an entry that matches nothing, unless it names a future table of an existing schema. */
export function checkUnmatched(entry: Entry, schemas: readonly string[], tables: readonly string[]): void {
  const { kind, setting, pattern, matches } = entry;
  const prefixes = prefixesOf(pattern);
  const schemaEnd = prefixes.findIndex((prefix) => schemas.some(prefix));
  const isOfAnySchema = /^\^?\.[*+]/.test(pattern) || schemas.some((schema) => matches(`${schema}.t`));
  const tablePrefixes = schemaEnd < 0 ? [] : prefixes.slice(schemaEnd + 1);
  if (kind === 'table' && (schemaEnd >= 0 || isOfAnySchema)) return;
  if (kind === 'column' && tablePrefixes.length > 0 && !tablePrefixes.some((prefix) => tables.some(prefix))) return;
  const form = { schema: 'SCHEMA', table: 'SCHEMA.TABLE', column: 'SCHEMA.TABLE.COLUMN' }[kind];
  throw new ConnectError(
    `${pattern} in ${setting} matches no ${kind}: correct the entry, which must have the form ${form}, or remove it`,
  );
}

/** What the lists let through of a table. */
export interface Exposed {
  readonly schema: string;
  readonly name: string;
  /** Its name, and the one that its primary key shows it to have had. */
  readonly names: readonly string[];
  readonly columns: readonly string[];
}

const isNear = (a: string, b: string): boolean =>
  a === b || isSlip(a, b) || (a.length > 4 && misspelled(a, [b]) !== undefined);

/** Returns what an exclusion that spells out a missing table may mean instead. Entries in parentheses are exempt. */
export function meantBy(entry: Entry, tables: readonly Exposed[]): string | undefined {
  const literal = literalOf(entry).replace(/^(?:\(\?i\))?\^?|\$$/g, '');
  const [, schema, spelled] = /^([^.(]+)\.\(?([^.()*+?[\]{}\\]+)\)?(?:\.(?![*+?{])|$)/.exec(literal) ?? [];
  if (spelled === undefined || entry.setting.endsWith('include.list')) return undefined;
  const missing = spelled.toLowerCase().split('|');
  for (const table of tables) {
    const name = `${table.schema}.${table.name}`;
    const column = table.columns.find((one) => entry.matches(`${schema}.${missing[0]}.${one}`));
    if (entry.kind === 'column' && column !== undefined) return `${name}.${column}`;
    if (entry.kind === 'table' && missing.some((a) => table.names.some((b) => isNear(a, b.toLowerCase())))) return name;
  }
  return undefined;
}

/** Throws for an exclusion that is more likely a mistake than the name of a future table. */
export function checkFuture(entry: Entry, tables: readonly Exposed[]): void {
  const meant = meantBy(entry, tables);
  if (meant === undefined) return;
  throw new ConnectError(
    `${entry.pattern} in ${entry.setting} matches no table, and may mean ${meant}, which would be captured: ` +
      `correct the entry, or write \`(${entry.pattern.replace('(?i)', '')})\` if its table is created later`,
  );
}
