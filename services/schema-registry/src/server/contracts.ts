// The `metadata` and `ruleSet` of a schema, which Confluent calls its data contract.
import { createHash } from 'node:crypto';
import { isObject, type JsonObject, mapValues, sortedKeys } from '../formats/json-text.ts';
import type { Schema, SubjectVersion } from '../schema.ts';

const versionProperty = 'confluent:version';
const ruleLists = ['migrationRules', 'domainRules', 'encodingRules'];
const ruleDefaults = { kind: 'TRANSFORM', mode: 'WRITEREAD' };

const objectOf = (value: unknown): JsonObject => (isObject(value) ? value : {});
const listOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : []);
const textOf = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value));

/** Returns the version that the metadata states. */
export function statedVersion({ metadata }: Schema): string | undefined {
  const stated = objectOf(objectOf(metadata).properties)[versionProperty];
  return stated == null ? undefined : textOf(stated);
}

/** Returns the metadata with another stated version, or with none. */
export function withVersion(metadata: object | undefined, version: number | undefined): object {
  return {
    ...metadata,
    properties: { ...objectOf(objectOf(metadata).properties), [versionProperty]: version?.toString() },
  };
}

/** Whether a request has the contract of a stored version. Either one may omit the stated version. */
export function hasContractOf(given: Schema, stored: SubjectVersion): boolean {
  const [wanted, stated] = [statedVersion(given), statedVersion(stored)];
  if (wanted !== undefined && wanted !== (stated ?? String(stored.version))) return false;
  const identity = ({ metadata, ruleSet }: Schema): string => {
    const parts = canonical({ metadata: wanted || stated ? withVersion(metadata, undefined) : metadata, ruleSet });
    return JSON.stringify(sortedKeys(parts));
  };
  return identity(given) === identity(stored);
}

/** Returns the metadata and the rules as Java holds them: with sorted sets and defaults, and without empty parts. */
function canonical({ metadata, ruleSet }: Omit<Schema, 'schema'>): (JsonObject | undefined)[] {
  const tidy = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.length > 0 ? [...new Set(value.map(textOf))].sort() : undefined;
    if (!isObject(value)) return value == null ? undefined : textOf(value);
    const entries = Object.entries(mapValues(value, tidy)).filter(([, part]) => part !== undefined);
    return entries.length > 0 ? Object.fromEntries(entries) : undefined;
  };
  const rules = (list: unknown): object[] =>
    listOf(list).map((rule) => ({ ...ruleDefaults, disabled: 'false', ...objectOf(tidy(rule)) }));
  const lists = Object.fromEntries(ruleLists.map((name) => [name, rules(objectOf(ruleSet)[name])]));
  return [metadata && objectOf(tidy(metadata)), ruleSet && { ...objectOf(tidy(ruleSet)), ...lists }];
}

/** Returns the GUID that Confluent's registry gives the schema. That registry may have stored it as `md5`. */
export function guidOf(schema: Schema & { readonly md5?: string | undefined }): string {
  if (schema.md5 !== undefined) return guidText(Buffer.from(schema.md5, 'base64'));
  const [metadata, ruleSet] = canonical(schema);
  const rules = ruleLists.flatMap((name) => listOf(ruleSet?.[name])).map(objectOf);
  const ruleParts = rules.map(({ name, doc, kind, mode, type, tags, params, expr, onSuccess, onFailure, disabled }) => [
    [name, doc, kind, mode, type, tags, params, expr, onSuccess, onFailure],
    disabled === 'true' ? '\x01' : '',
  ]);
  // A path without tags is part of the digest too.
  const tags = { ...mapValues(objectOf(objectOf(schema.metadata).tags), () => ''), ...objectOf(metadata?.tags) };
  const parts = [
    metadata && ['\x01', tags, metadata.properties, metadata.sensitive],
    ruleSet && ['\x01', ruleParts, ruleSet.enableAt],
  ];
  return digestOf(schema, concatenated(parts));
}

function concatenated(value: unknown): string {
  if (isObject(value))
    return concatenated(
      Object.keys(value)
        .sort()
        .map((key) => [key, value[key]]),
    );
  return Array.isArray(value) ? value.map(concatenated).join('') : String(value ?? '');
}

export function digestOf({ schema, references = [] }: Schema, contract: string): string {
  const hash = createHash('md5').update(schema);
  for (const { name, subject, version } of references) {
    hash.update(name + subject).update(version.toString(16).padStart(8, '0'), 'hex');
  }
  return guidText(hash.update(contract).digest());
}

function guidText(bytes: Buffer): string {
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}
