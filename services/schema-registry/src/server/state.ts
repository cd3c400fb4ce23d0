import { formerGuidOf } from '../earlier/former-guid.ts';
import type { CompatibilityLevel, SubjectVersion } from '../schema.ts';
import { guidOf } from './contracts.ts';
import { fail } from './errors.ts';
import { latest, readConfig, readMode, readSchema, readSubject, readVersion } from './input.ts';
import { KeySpellings } from './key-spellings.ts';
import { type Mode, type Scope, type StoredVersion, type SubjectConfig, scopeRecord, tombstoneOf } from './records.ts';

/** The contents of the topic `_schemas`. The methods that look something up fail with Confluent's errors. */
export class State {
  readonly configs = new Map<Scope, SubjectConfig>();
  readonly modes = new Map<Scope, Mode>();
  readonly spellings = new KeySpellings();
  /** The highest id that a schema has ever had. */
  lastId = 0;
  readonly #defaultLevel: CompatibilityLevel;
  readonly #subjects = new Map<string, Map<number, StoredVersion>>();
  readonly #ids = new Map<number, Set<StoredVersion>>();
  /** By the version and the subject of their target. */
  readonly #referrers = new Map<string, Set<StoredVersion>>();

  constructor(defaultLevel: CompatibilityLevel) {
    this.#defaultLevel = defaultLevel;
  }

  /** Applies a record. Throws if the record is invalid, or if it needs an unsupported feature. */
  apply(keyBytes: Buffer | string, valueText: string | undefined, ts?: number): void {
    const key = JSON.parse(String(keyBytes));
    const value = JSON.parse(valueText ?? 'null');
    // Even the id of a schema that cannot be used must not be assigned again.
    const id = value?.id ?? value?.lastId;
    if (Number.isInteger(id)) this.lastId = Math.max(this.lastId, id);
    const scope = key.subject == null ? undefined : readSubject(key.subject);
    const noteAs = (own: { key: object }): void => this.spellings.note(own.key, Buffer.from(keyBytes), value === null);
    switch (key.keytype) {
      case 'SCHEMA': {
        const [subject, version] = [readSubject(scope), readVersion(key.version)];
        noteAs(tombstoneOf({ subject, version }));
        this.#applySchema(subject, version, value, ts);
        break;
      }
      case 'CONFIG':
        noteAs(scopeRecord('CONFIG', scope, null));
        this.#applyConfig(scope, value);
        break;
      case 'MODE':
        noteAs(scopeRecord('MODE', scope, null));
        if (value === null) this.modes.delete(scope);
        else this.modes.set(scope, readMode(value));
        break;
      case 'DELETE_SUBJECT':
        for (const one of this.versions(readSubject(scope))) {
          if (one.version <= value?.version) this.#put({ ...one, deleted: true });
        }
        break;
      case 'CLEAR_SUBJECT':
        for (const one of this.versions(scope, true)) if (value !== null && one.deleted) this.#remove(one);
        break;
      case 'NOOP':
        break;
      default:
        throw new Error(`the keytype ${key.keytype} is not supported`);
    }
  }

  get schemaCount(): number {
    return this.#ids.size;
  }

  /** Returns the names of the subjects in alphabetical order. `deleted` includes what is soft-deleted. */
  subjects(deleted = false): string[] {
    return [...this.#subjects.keys()].filter((subject) => deleted || this.versions(subject).length > 0).sort();
  }

  /** Returns the versions of a subject in ascending order, or those of all subjects. */
  versions(scope: Scope, deleted = false): StoredVersion[] {
    if (scope === undefined) return this.subjects(true).flatMap((subject) => this.versions(subject, deleted));
    const all = [...(this.#subjects.get(scope)?.values() ?? [])];
    return all.filter((one) => deleted || !one.deleted).sort((a, b) => a.version - b.version);
  }

  /** Like `versions`, for a subject that must exist. */
  subject(subject: string, deleted = false): StoredVersion[] {
    const versions = this.versions(subject, deleted);
    return versions.length > 0 ? versions : fail('subjectNotFound', `Subject '${subject}' not found.`);
  }

  find(subject: string, version: number, deleted = false): StoredVersion | undefined {
    const found =
      version === latest ? this.versions(subject, deleted).at(-1) : this.#subjects.get(subject)?.get(version);
    return deleted || !found?.deleted ? found : undefined;
  }

  /** Like `find`, for a version that must exist. */
  version(subject: string, version: number, deleted = false): StoredVersion {
    this.subject(subject, deleted);
    return this.find(subject, version, deleted) ?? fail('versionNotFound', `Version ${version} not found.`);
  }

  /** Returns the versions that have this id, including the soft-deleted ones. */
  withId(id: number): StoredVersion[] {
    return [...(this.#ids.get(id) ?? [])];
  }

  /** Returns one version for each id. */
  schemas(): StoredVersion[] {
    return Array.from(this.#ids.values(), ([first]) => first!);
  }

  /** Returns the versions that refer to any of the targets. */
  referrers(targets: readonly SubjectVersion[], deleted: boolean): StoredVersion[] {
    const found = targets.flatMap(({ subject, version }) => [...(this.#referrers.get(`${version} ${subject}`) ?? [])]);
    return [...new Set(found)].filter((one) => deleted || !one.deleted);
  }

  effectiveConfig(scope: Scope): SubjectConfig & { readonly compatibilityLevel: CompatibilityLevel } {
    return { compatibilityLevel: this.#defaultLevel, ...this.configs.get(undefined), ...this.configs.get(scope) };
  }

  effectiveMode(scope: Scope): Mode {
    const global = this.modes.get(undefined) ?? 'READWRITE';
    return global === 'READONLY_OVERRIDE' ? global : (this.modes.get(scope) ?? global);
  }

  #applySchema(subject: string, version: number, value: Readonly<Record<string, unknown>> | null, ts?: number): void {
    if (value === null) {
      this.#remove({ subject, version });
      return;
    }
    const { id, ...schema } = readSchema(value);
    if (id === undefined) throw new Error('the schema has no id');
    const md5 = typeof value.md5 === 'string' ? value.md5 : undefined;
    const guids = { md5, guid: guidOf({ ...schema, md5 }), formerGuid: formerGuidOf(schema) };
    this.#put({ ...schema, ...guids, subject, version, id, ts, deleted: value.deleted === true });
  }

  #applyConfig(scope: Scope, value: unknown): void {
    this.configs.delete(scope);
    if (value === null) return;
    const ignored: string[] = [];
    const config = readConfig(value, (field) => /^(offset|ts)$/.test(field) || ignored.push(field));
    this.configs.set(scope, config);
    if (ignored.length > 0) throw new Error(`the fields ${ignored.join(', ')} have no effect`);
  }

  #put(stored: StoredVersion): void {
    const { subject, version, id } = stored;
    this.#remove(stored);
    this.#subjects.set(subject, (this.#subjects.get(subject) ?? new Map()).set(version, stored));
    this.#ids.set(id, (this.#ids.get(id) ?? new Set<StoredVersion>()).add(stored));
    for (const key of targetKeys(stored))
      this.#referrers.set(key, (this.#referrers.get(key) ?? new Set<StoredVersion>()).add(stored));
  }

  #remove({ subject, version }: Pick<SubjectVersion, 'subject' | 'version'>): void {
    const versions = this.#subjects.get(subject);
    const stored = versions?.get(version);
    if (versions === undefined || stored === undefined) return;
    const uses = this.#ids.get(stored.id)!;
    versions.delete(version);
    uses.delete(stored);
    if (versions.size === 0) this.#subjects.delete(subject);
    if (uses.size === 0) this.#ids.delete(stored.id);
    for (const key of targetKeys(stored)) {
      const referrers = this.#referrers.get(key);
      if (referrers?.delete(stored) && referrers.size === 0) this.#referrers.delete(key);
    }
  }
}

function targetKeys({ references = [] }: StoredVersion): string[] {
  return references.map(({ subject, version }) => `${version} ${subject}`);
}
