import type { ParsedSchema } from '../rules/parsed-schema.ts';
import type { SubjectVersion } from '../schema.ts';
import { findId, findSame, incompatibilities, parse } from './comparison.ts';
import { statedVersion, withVersion } from './contracts.ts';
import { fail } from './errors.ts';
import { int32Max, latest, type SchemaInput } from './input.ts';
import {
  lastIdRecord,
  type Mode,
  type Scope,
  type StoredVersion,
  type StoreRecord,
  type SubjectConfig,
  scopeRecord,
  tombstoneOf,
  versionRecord,
} from './records.ts';
import type { State } from './state.ts';

/** The records that carry out a request, and its result. The functions of this file never modify the state. */
export interface Change<T> {
  readonly records: readonly StoreRecord[];
  readonly result: T;
}

export function register(
  state: State,
  subject: string,
  input: SchemaInput,
  normalize: boolean,
): Change<SubjectVersion> {
  const given = parse(state, withInheritedContract(state, subject, input));
  const candidates = state
    .versions(subject)
    .filter(({ id, version }) => id === (input.id ?? id) && version === (input.version ?? version));
  // Producers register their schemas at each start, which must work in every mode.
  const existing = findSame(state, candidates, given, normalize);
  if (existing !== undefined) return { records: [], result: existing };
  checkWritable(state, subject);
  if ((state.effectiveMode(subject) === 'IMPORT') !== (input.id !== undefined)) {
    fail(
      'notPermitted',
      `The field 'id' is required in the mode IMPORT and forbidden otherwise. ${modeText(state, subject)}`,
    );
  }
  const next = (state.find(subject, latest, true)?.version ?? 0) + 1;
  const numbered = withInheritedContract(state, subject, input, next);
  const schema = statedVersion(numbered) === statedVersion(given.source) ? given : parse(state, numbered);
  // An imported schema is not new: records have been written with it.
  schema.checked(input.id === undefined && state.effectiveConfig(subject).validateNewSchemas !== false);
  const { version = next, id = findId(state, schema, normalize) ?? state.lastId + 1 } = input;
  if (Math.max(id, version) > int32Max) fail('notPermitted', `Ids and versions cannot exceed ${int32Max}`);
  const [known] = state.withId(id);
  if (known !== undefined && findSame(state, [known], schema, normalize) === undefined) {
    fail('notPermitted', `The id ${id} belongs to another schema: version ${known.version} of '${known.subject}'`);
  }
  if (input.id === undefined) {
    if (version !== next) fail('invalidSchema', `The next version of '${subject}' is ${next}, not ${version}`);
    checkCompatible(state, subject, schema);
  } else if ((state.find(subject, version, true)?.id ?? id) !== id) {
    fail('notPermitted', `Version ${version} of '${subject}' already has another id`);
  }
  const result = { ...(known ?? { ...schema.source, schema: schema.text(normalize) }), subject, version, id };
  return { records: [versionRecord(result, false)], result };
}

/**
 * A schema without metadata or rules inherits those of the latest version, so that a producer cannot drop them. If that
 * metadata states a version, `version` replaces it.
 */
export function withInheritedContract(
  state: State,
  subject: string,
  input: SchemaInput,
  version?: number,
): SchemaInput {
  const previous = input.id === undefined ? state.find(subject, latest) : undefined;
  const metadata = previous && statedVersion(previous) ? withVersion(previous.metadata, version) : previous?.metadata;
  return { ...input, metadata: input.metadata ?? metadata, ruleSet: input.ruleSet ?? previous?.ruleSet };
}

function checkCompatible(state: State, subject: string, schema: ParsedSchema): void {
  const problems = incompatibilities(state, subject, schema);
  if (problems.length === 0) return;
  const level = state.effectiveConfig(subject).compatibilityLevel;
  const summary = `The schema is incompatible with an earlier schema of '${subject}' at the level ${level}`;
  fail('incompatibleSchema', `${summary}: ${problems.join('. ')}`);
}

export function deleteVersion(state: State, subject: string, version: number, permanent: boolean): Change<number> {
  const target = state.version(subject, version, permanent || version !== latest);
  const name = `Version ${target.version} of '${subject}'`;
  if (permanent && !target.deleted) fail('versionNotSoftDeleted', `${name} ${softDeleteFirst}`);
  if (!permanent && target.deleted) fail('versionSoftDeleted', `${name} ${softDeletedAlready}`);
  return { records: deletion(state, subject, [target], permanent), result: target.version };
}

export function deleteSubject(state: State, subject: string, permanent: boolean): Change<number[]> {
  const all = state.subject(subject, true);
  const live = state.versions(subject);
  if (permanent && live.length > 0) fail('subjectNotSoftDeleted', `Subject '${subject}' ${softDeleteFirst}`);
  if (!permanent && live.length === 0) fail('subjectSoftDeleted', `Subject '${subject}' ${softDeletedAlready}`);
  const targets = permanent ? all : live;
  return { records: deletion(state, subject, targets, permanent), result: targets.map(({ version }) => version) };
}

const softDeleteFirst = 'must be soft-deleted first: send the request without permanent=true';
const softDeletedAlready = 'is soft-deleted already: add permanent=true to delete it permanently';

function deletion(state: State, subject: string, targets: readonly StoredVersion[], permanent: boolean): StoreRecord[] {
  checkWritable(state, subject);
  const records = removal(state, targets, permanent);
  const isGone = permanent && targets.length === state.versions(subject, true).length;
  return isGone ? [...records, scopeRecord('CONFIG', subject, null), scopeRecord('MODE', subject, null)] : records;
}

function removal(state: State, targets: readonly StoredVersion[], permanent: boolean): StoreRecord[] {
  const referrer = state.referrers(targets, permanent).find((one) => !targets.includes(one));
  if (referrer !== undefined) {
    const fix = `delete that version ${permanent ? 'permanently ' : ''}first`;
    fail('referenceExists', `Version ${referrer.version} of '${referrer.subject}' refers to the schema: ${fix}`);
  }
  if (permanent) return [lastIdRecord(state.lastId), ...targets.map(tombstoneOf)];
  return targets.map((one) => versionRecord(one, true));
}

export function updateConfig(state: State, scope: Scope, update: SubjectConfig): Change<object> {
  checkWritable(state, scope);
  const records = [scopeRecord('CONFIG', scope, { ...state.configs.get(scope), ...update })];
  const { compatibilityLevel: compatibility, ...flags } = update;
  return { records, result: { compatibility, ...flags } };
}

export function deleteConfig(state: State, scope: Scope): Change<SubjectConfig> {
  checkWritable(state, scope);
  if (scope !== undefined && !state.configs.has(scope)) fail('subjectNotFound', `Subject '${scope}' has no config`);
  return { records: [scopeRecord('CONFIG', scope, null)], result: state.effectiveConfig(scope) };
}

export function setMode(state: State, scope: Scope, mode: Mode, force: boolean): Change<{ mode: Mode }> {
  const records = [scopeRecord('MODE', scope, { mode })];
  if (mode !== 'IMPORT' || force || state.effectiveMode(scope) === mode) return { records, result: { mode } };
  if (state.versions(scope).length > 0) {
    fail('notPermitted', 'The mode IMPORT requires that no schemas exist: delete them, or add force=true');
  }
  // The import may need the ids and versions of the soft-deleted schemas.
  return { records: [...removal(state, state.versions(scope, true), true), ...records], result: { mode } };
}

export function deleteMode(state: State, scope: Scope, recursive: boolean): Change<{ mode: Mode }> {
  if (scope !== undefined && !state.modes.has(scope)) fail('subjectNotFound', `Subject '${scope}' has no mode`);
  const scopes = new Set([scope, ...(recursive && scope === undefined ? state.modes.keys() : [])]);
  const records = [...scopes].map((one) => scopeRecord('MODE', one, null));
  return { records, result: { mode: state.modes.get(scope) ?? 'READWRITE' } };
}

function checkWritable(state: State, scope: Scope): void {
  if (state.effectiveMode(scope).startsWith('READONLY')) fail('notPermitted', modeText(state, scope));
}

function modeText(state: State, scope: Scope): string {
  return `${scope === undefined ? 'The registry' : `Subject '${scope}'`} is in the mode ${state.effectiveMode(scope)}`;
}
