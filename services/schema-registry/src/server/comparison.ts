import { asSchemaError, SchemaError } from '../errors.ts';
import { outlineOf, ParsedSchema, targetsOf } from '../rules/parsed-schema.ts';
import { type Schema, type SchemaReference, schemaLimits } from '../schema.ts';
import { hasContractOf, statedVersion } from './contracts.ts';
import type { StoredVersion } from './records.ts';
import type { State } from './state.ts';

const problemsMax = 20;

/** Parses a schema with its references. `deleted` permits references to soft-deleted versions. Throws `SchemaError`. */
export function parse(state: State, schema: Schema, deleted = false): ParsedSchema {
  const targetOf = ({ name, subject, version }: SchemaReference, mayBeDeleted: boolean): StoredVersion => {
    const target = state.find(subject, version, mayBeDeleted);
    if (target !== undefined && target.schemaType === (schema.schemaType ?? 'AVRO')) return target;
    const problem = target === undefined ? 'does not exist; register it first' : `has the type ${target.schemaType}`;
    throw new SchemaError(`Invalid reference '${name}': version ${version} of the subject '${subject}' ${problem}`);
  };
  const dependencies = new Map<string, string>();
  const seen = new Set<string>();
  const visit = (reference: SchemaReference): void => {
    if (seen.has(reference.name)) return;
    if (seen.add(reference.name).size > schemaLimits.references) {
      throw new SchemaError(`The schema has more than ${schemaLimits.references} direct and indirect references`);
    }
    const target = targetOf(reference, true);
    target.references?.forEach(visit);
    dependencies.set(reference.name, target.schema);
  };
  // A reference to the latest version must not change its meaning later.
  const references = schema.references?.map((one) => ({ ...one, version: targetOf(one, deleted).version }));
  references?.forEach(visit);
  return new ParsedSchema({ ...schema, references }, dependencies);
}

/** Results that are derived from stored versions. Parsed schemas are too large to be kept. */
const derived = new WeakMap<StoredVersion, Record<string, string>>();

function remembered(stored: StoredVersion, name: string, compute: () => string): string {
  const results = derived.get(stored) ?? {};
  results[name] ??= compute();
  derived.set(stored, results);
  return results[name];
}

export function formattedText(state: State, stored: StoredVersion, format: 'serialized' | 'resolved'): string {
  return remembered(stored, format, () => parse(state, stored, true).formatted(format));
}

/**
 * Returns the last of the candidates that has this schema. If several spellings of it are stored, each keeps its own
 * version: an id is part of a key's bytes, so another id would move the key to another partition.
 */
export function findSame(
  state: State,
  candidates: readonly StoredVersion[],
  schema: ParsedSchema,
  normalize: boolean,
): StoredVersion | undefined {
  const fingerprintOf = (stored: StoredVersion): string => {
    try {
      return parse(state, stored, true).fingerprint(normalize);
    } catch (error) {
      // Another registry may have accepted a schema that this one does not. It differs from all valid schemas.
      if (error instanceof SchemaError) return '';
      throw error;
    }
  };
  const wanted = schema.fingerprint(normalize);
  const { source } = schema;
  // Java's Avro serializer sends no references, but defines their types in the schema.
  const hasReferencesOf = (one: Schema): boolean =>
    !source.references?.length || targetsOf(one, normalize) === targetsOf(source, normalize);
  const isSame = (one: StoredVersion): boolean =>
    hasReferencesOf(one) &&
    remembered(one, `fingerprint ${normalize}`, () => fingerprintOf(one)) === wanted &&
    hasContractOf(source, one);
  const spelling = schema.spelling(normalize);
  const spellingOf = (one: StoredVersion): string =>
    remembered(one, `spelling ${normalize}`, () => parse(state, one, true).spelling(normalize));
  return candidates.findLast((one) => isSame(one) && spellingOf(one) === spelling) ?? candidates.findLast(isSame);
}

/** Returns the id that the schema has in any subject, with the same references and the same stated version. */
export function findId(state: State, schema: ParsedSchema, normalize: boolean): number | undefined {
  const { source } = schema;
  const text = schema.text(normalize);
  const outline = outlineOf({ ...source, schema: text });
  const similar = state
    .schemas()
    .filter((one) => remembered(one, 'outline', () => outlineOf(one)) === outline)
    .filter(
      (one) =>
        targetsOf(one, normalize) === targetsOf(source, normalize) && statedVersion(one) === statedVersion(source),
    );
  const identical = similar.filter((one) => one.schema === text);
  return (findSame(state, identical, schema, normalize) ?? findSame(state, similar, schema, normalize))?.id;
}

/** Returns why the compatibility level of a subject does not permit the schema after these versions. */
export function incompatibilities(
  state: State,
  subject: string,
  schema: ParsedSchema,
  versions: readonly StoredVersion[] = state.versions(subject),
): string[] {
  const level = state.effectiveConfig(subject).compatibilityLevel;
  if (level === 'NONE') return [];
  for (const stored of level.endsWith('TRANSITIVE') ? versions.toReversed() : versions.slice(-1)) {
    const [older, newer] = [`version ${stored.version}`, 'the new schema'];
    const previous = asSchemaError(`The schema cannot be compared with ${older}`, () => parse(state, stored, true));
    const problems = [
      ...(level.startsWith('FORWARD') ? [] : schema.problemsReading(previous, { reader: newer, writer: older })),
      ...(level.startsWith('BACKWARD') ? [] : previous.problemsReading(schema, { reader: older, writer: newer })),
    ];
    const omitted = problems.splice(problemsMax).length;
    if (problems.length > 0) return omitted > 0 ? [...problems, `${omitted} more problems are not shown`] : problems;
  }
  return [];
}
