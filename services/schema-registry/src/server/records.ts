import type { CompatibilityLevel, Schema, SubjectVersion } from '../schema.ts';

/** A record of the topic `_schemas` in Confluent's format. Compaction compares bytes, so the order in keys matters. */
export interface StoreRecord {
  readonly key: object;
  readonly value: object | null;
}

export interface StoredVersion extends SubjectVersion {
  readonly guid: string;
  readonly formerGuid?: string | undefined;
  /** The GUID in base64, if Confluent's registry has stored it. */
  readonly md5?: string | undefined;
  /** The timestamp of the record in the topic. */
  readonly ts?: number | undefined;
  readonly deleted: boolean;
}

export const modes = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT'] as const;
export type Mode = (typeof modes)[number];

export interface SubjectConfig {
  readonly compatibilityLevel?: CompatibilityLevel;
  readonly normalize?: boolean;
  readonly validateNewSchemas?: boolean;
}

/** A subject, or undefined for the global config or mode. */
export type Scope = string | undefined;

export const noopRecord: StoreRecord = { key: { keytype: 'NOOP', magic: 0 }, value: null };

/** Preserves the highest id when compaction removes its schema. Confluent's registry skips all NOOP records. */
export function lastIdRecord(lastId: number): StoreRecord {
  return { key: { keytype: 'NOOP', magic: 0, purpose: 'lastId' }, value: { lastId } };
}

export function versionRecord(stored: SubjectVersion & Pick<StoredVersion, 'md5'>, deleted: boolean): StoreRecord {
  const { subject, version, id, md5 } = stored;
  return { ...tombstoneOf(stored), value: { subject, version, id, md5, ...schemaFields(stored), deleted } };
}

export function tombstoneOf({ subject, version }: Pick<SubjectVersion, 'subject' | 'version'>): StoreRecord {
  return { key: { keytype: 'SCHEMA', subject, version, magic: 1 }, value: null };
}

export function scopeRecord(keytype: 'CONFIG' | 'MODE', subject: Scope, value: object | null): StoreRecord {
  return { key: { keytype, subject, magic: 0 }, value: value && { subject, ...value } };
}

/** Returns the fields of a schema as records and responses have them, without those that have their defaults. */
export function schemaFields({ schemaType, references, metadata, ruleSet, schema }: Schema): Schema {
  return {
    schemaType: schemaType === 'AVRO' ? undefined : schemaType,
    references: references?.length ? references : undefined,
    metadata,
    ruleSet,
    schema,
  };
}
