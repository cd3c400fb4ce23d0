// The bytes of a key contain its schema or the id of that schema, so another schema moves it to another partition.
// A table that 0.3.0 has captured therefore keeps the schemas of that release.

import type { Config } from '../connectors/postgres/settings.ts';
import type { CatalogType } from '../connectors/postgres/types.ts';
import { adjustedName, adjustedNamespace } from '../data/name-adjustment.ts';
import type { Schema } from '../data/schema.ts';

/** Release 0.3.0 ignored these settings of Debezium, and behaved as with these values. */
const ignoredSettings = {
  'schema.name.adjustment.mode': 'none',
  'field.name.adjustment.mode': 'none',
  'money.fraction.digits': undefined,
} as const;
const ignoredNames = Object.keys(ignoredSettings) as readonly (keyof typeof ignoredSettings)[];

/** What a table had when it was taken over from 0.3.0. */
interface Inheritance {
  /** The values of the ignored settings. One that is changed later takes effect. */
  readonly settings: Readonly<Record<string, unknown>>;
  /** The columns whose schemas have no default. */
  readonly columns: readonly string[];
}

/** Null if 0.3.0 has never captured the table, and undefined if that is not known. */
export type Inherited = Inheritance | null | undefined;

export function inheritanceOf(config: Config, columns: readonly string[]): Inheritance {
  const settings = Object.fromEntries(ignoredNames.map((name) => [name, config[name]]));
  return { settings, columns };
}

/** Applies `schema.format` to what the table's offset says. */
export function chosenInheritance(config: Config, stored: Inherited): Inherited {
  const release = config['schema.format'];
  if (release === undefined) return stored;
  return release === '0.3.0' ? inheritanceOf(config, stored?.columns ?? []) : null;
}

/** Returns the settings that determine the schemas of a table. */
export function configFor(config: Config, inherited: Inherited): Config {
  const names = inherited ? ignoredNames.filter((name) => inherited.settings[name] === config[name]) : [];
  return { ...config, ...Object.fromEntries(names.map((name) => [name, ignoredSettings[name]])) };
}

/** Release 0.3.0 did not mark a string of bits whose length varies. */
export function earlierKeyField(schema: Schema): Schema {
  if (schema.items) return { ...schema, items: earlierKeyField(schema.items) };
  const { varying, ...parameters } = schema.parameters ?? {};
  return varying === undefined ? schema : { ...schema, parameters };
}

interface Column {
  readonly name: string;
  readonly index: number;
  readonly schema: Schema;
}

interface Table {
  readonly name: string;
  readonly memory: { readonly topic: string; readonly inherited?: Inherited };
  readonly key: readonly Column[];
  readonly columns: readonly Column[];
  readonly types: readonly CatalogType[];
}

/** Returns warnings if `schema.format` is not set, and would make a difference for this table. */
export function formatWarnings(config: Config, moneyScale: number, table: Table): string[] {
  const { topic, inherited } = table.memory;
  if (config['schema.format'] !== undefined || inherited === null) return [];
  const applied = configFor(config, inherited);
  const columns = inherited ? table.columns : table.key;
  const effects = {
    'schema.name.adjustment.mode': adjustedNamespace(topic, config['schema.name.adjustment.mode']) !== topic,
    'field.name.adjustment.mode': columns.some(
      ({ name }) => adjustedName(name, config['field.name.adjustment.mode']) !== name,
    ),
    'money.fraction.digits':
      (config['money.fraction.digits'] ?? moneyScale) !== moneyScale &&
      columns.some(({ index }) => table.types[index]?.name === 'money'),
  };
  const effective = ignoredNames.filter((name) => effects[name]);
  const warnings = effective
    .filter((name) => applied[name] !== config[name])
    .map(
      (name) =>
        `${name} is not applied to ${table.name}, so that its keys keep the partitions that 0.3.0 gave them: ` +
        'set schema.format=0.3.0 to confirm this, or 0.4.0 to apply it',
    );
  if (!inherited && columns.some(({ schema }) => effective.length > 0 || schema.parameters?.varying))
    warnings.push(
      `the keys of ${table.name} have another schema than in 0.3.0, so records of that release may be in other ` +
        'partitions: set schema.format=0.4.0 to confirm this, or 0.3.0 to return to those partitions',
    );
  return warnings;
}
