// The bytes of a key contain its schema or the id of that schema, so another schema moves it to another partition.
// A table that 0.3.0 has captured therefore keeps the schemas of that release.
import type { SourceFields } from '../../api/record.ts';
import type { Schema } from '../../data/schema.ts';
import type { Config } from './settings.ts';

/** Release 0.3.0 ignored these settings of Debezium, and behaved as with these values. */
const ignoredSettings = {
  'schema.name.adjustment.mode': 'none',
  'field.name.adjustment.mode': 'none',
  'money.fraction.digits': undefined,
} as const;
const ignoredNames = Object.keys(ignoredSettings) as readonly (keyof typeof ignoredSettings)[];

/** What a table had when it was taken over from 0.3.0. */
export interface Inheritance {
  /** The values of the ignored settings. One that is changed later takes effect. */
  readonly settings: Readonly<Record<string, unknown>>;
  /** The columns whose schemas have no default. */
  readonly columns: readonly string[];
}

/** Whether 0.3.0 has captured the tables that have no offset of their own. */
export type Predecessor = '0.3.0' | 'none' | 'unknown';

/** Debezium's offsets have no field `changes`, and those of later releases have an epoch. */
export function isOffsetOfEarlierRelease(offset: SourceFields | undefined): boolean {
  return offset?.__inherits === true || (offset?.changes !== undefined && offset.__epoch === undefined);
}

export function inheritanceOf(config: Config, columns: readonly string[]): Inheritance {
  const settings = Object.fromEntries(ignoredNames.map((name) => [name, config[name]]));
  return { settings, columns };
}

/** Returns the settings that determine the schemas of a table. */
export function configFor(config: Config, inherited: Inheritance | null | undefined): Config {
  const names = inherited ? ignoredNames.filter((name) => inherited.settings[name] === config[name]) : [];
  return { ...config, ...Object.fromEntries(names.map((name) => [name, ignoredSettings[name]])) };
}

/** Release 0.3.0 did not mark a string of bits whose length varies. */
export function earlierKeyField(schema: Schema): Schema {
  if (schema.items) return { ...schema, items: earlierKeyField(schema.items) };
  const { varying, ...parameters } = schema.parameters ?? {};
  return varying === undefined ? schema : { ...schema, parameters };
}
