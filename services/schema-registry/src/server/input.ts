import { asSchemaError } from '../errors.ts';
import { checkNesting, isObject, type JsonObject } from '../formats/json-text.ts';
import { schemaTypes } from '../rules/parsed-schema.ts';
import { compatibilityLevels, type Schema, type SchemaReference, schemaLimits } from '../schema.ts';
import { type ErrorKind, fail } from './errors.ts';
import { type Mode, modes, type SubjectConfig } from './records.ts';

/** A schema in a request or a record. */
export interface SchemaInput extends Schema {
  readonly id?: number | undefined;
  readonly version?: number | undefined;
}

/** The version that stands for the latest one. */
export const latest = -1;
export const int32Max = 2 ** 31 - 1;

function isInteger(value: unknown, min: number): value is number {
  return Number.isInteger(value) && (value as number) >= min && (value as number) <= int32Max;
}

export function readSubject(text: unknown): string {
  const subject = typeof text === 'string' ? text.replace(/^:\.:/, '') : '';
  if (/^:[.*]/.test(subject)) fail('invalidSubject', `Schema contexts, as in '${subject}', are not supported`);
  if (/^(\.{0,2}|__GLOBAL|__EMPTY)$|\p{Cc}/u.test(subject)) {
    fail('invalidSubject', `The subject ${JSON.stringify(subject)} is reserved or contains control characters`);
  }
  return subject;
}

export function readVersion(value: unknown): number {
  const text = typeof value === 'object' ? '' : String(value);
  if (/^(latest|-1)$/i.test(text)) return latest;
  if (/^\d+$/.test(text) && isInteger(Number(text), 1)) return Number(text);
  fail('invalidVersion', `The version '${text}' is invalid: use a number from 1 to ${int32Max}, or 'latest'`);
}

/** Clients send null for the fields that they do not set. */
function fieldsOf(body: unknown): JsonObject {
  return Object.fromEntries(Object.entries(isObject(body) ? body : {}).filter(([, value]) => value !== null));
}

function oneOf<T extends string>(choices: readonly T[], value: unknown, field: string, kind: ErrorKind): T {
  const chosen = choices.find((choice) => typeof value === 'string' && choice === value.toUpperCase());
  return chosen ?? fail(kind, `The field '${field}' must be one of ${choices.join(', ')}`);
}

export function readSchema(body: unknown): SchemaInput {
  const { schema, schemaType, references = [], metadata, ruleSet, id = -1, version = 0 } = fieldsOf(body);
  if (typeof schema !== 'string' || schema.trim() === '') {
    fail('invalidSchema', "The field 'schema' must be a string that contains the text of the schema");
  }
  if (Buffer.byteLength(schema) > schemaLimits.bytes) {
    fail('schemaTooLarge', `The schema is longer than ${schemaLimits.bytes} bytes; split it with references`);
  }
  if (!Array.isArray(references)) fail('invalidSchema', "The field 'references' must be an array");
  if (!isInteger(id, -1)) fail('invalidSchema', `The field 'id' must be an integer from 0 to ${int32Max}`);
  return {
    schema,
    schemaType: oneOf(schemaTypes, schemaType || 'AVRO', 'schemaType', 'invalidSchema'),
    references: references.map(readReference),
    metadata: readObject('metadata', metadata),
    ruleSet: readObject('ruleSet', ruleSet),
    id: id < 0 ? undefined : id,
    version: version === 0 || readVersion(version) === latest ? undefined : Number(version),
  };
}

function readReference(reference: unknown): SchemaReference {
  const { name, subject, version } = fieldsOf(reference);
  if (typeof name !== 'string' || subject === undefined || version === undefined) {
    fail('invalidSchema', "Each reference must have the fields 'name', 'subject' and 'version'");
  }
  return { name, subject: readSubject(subject), version: readVersion(version) };
}

function readObject(field: string, value: unknown): object | undefined {
  if (value !== undefined && !isObject(value)) fail('invalidSchema', `The field '${field}' must be an object`);
  asSchemaError(`The field '${field}' is invalid`, () => checkNesting(value));
  return value;
}

/** Calls `onUnsupported` with the name of each field that asks for another feature. */
export function readConfig(body: unknown, onUnsupported: (field: string) => void): SubjectConfig {
  const { compatibilityLevel, compatibility = compatibilityLevel, subject, ...others } = fieldsOf(body);
  const flags: Record<string, boolean> = {};
  for (const [field, value] of Object.entries(others)) {
    if (field === 'normalize' || field === 'validateNewSchemas') {
      flags[field] =
        typeof value === 'boolean' ? value : fail('invalidConfig', `The field '${field}' must be true or false`);
    } else if (value) onUnsupported(field);
  }
  if (compatibility === undefined && Object.keys(others).length > 0) return flags;
  return { compatibilityLevel: oneOf(compatibilityLevels, compatibility, 'compatibility', 'invalidConfig'), ...flags };
}

export function readMode(body: unknown): Mode {
  return oneOf(modes, fieldsOf(body).mode, 'mode', 'invalidMode');
}
