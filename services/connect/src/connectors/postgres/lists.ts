// The include and exclude lists, and the rule that each of their entries names something.
import { ConnectError } from '../../api/errors.ts';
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
