import { version as release } from '@naru/observability/version';
import { schemaTypes } from '../rules/parsed-schema.ts';
import type { Schema } from '../schema.ts';
import type { Call, Endpoints } from './call.ts';
import * as changes from './changes.ts';
import { findSame, formattedText, incompatibilities, parse } from './comparison.ts';
import { guidOf } from './contracts.ts';
import { fail } from './errors.ts';
import { latest, readConfig, readMode, readSchema } from './input.ts';
import { isReferenced, maySee } from './permissions.ts';
import { type StoredVersion, schemaFields } from './records.ts';

export const queries: Endpoints<unknown> = {
  'GET /': () => ({}),
  'GET /v1/metadata/version': () => ({ version: release }),
  'GET /contexts': () => ['.'],
  'GET /schemas/types': () => schemaTypes,
  'GET /schemas'(call) {
    const first = call.flag('latestOnly') ? -1 : 0;
    const versions = subjectsOf(call).flatMap((subject) => call.state.versions(subject, call.deleted).slice(first));
    return call.page(versions).map((stored) => versionBody(call, stored));
  },
  'GET /schemas/ids/:id'(call) {
    const uses = usesOf(call, true).sort((a, b) => Number(a.deleted) - Number(b.deleted));
    const { id, ...body } = versionBody(
      call,
      uses.find(({ subject }) => subject === call.query.get('subject')) ?? uses[0]!,
    );
    return { ...body, maxId: call.flag('fetchMaxId') ? call.state.lastId : undefined };
  },
  'GET /schemas/ids/:id/schema': (call) => textOf(call, usesOf(call, true)[0]!),
  'GET /schemas/ids/:id/subjects': (call) => call.page([...new Set(usesOf(call).map(({ subject }) => subject))]),
  'GET /schemas/ids/:id/versions': (call) =>
    call.page(usesOf(call).map(({ subject, version }) => ({ subject, version }))),
  'GET /schemas/guids/:guid': (call) => schemaBody(call, usesOfGuid(call)[0]!),
  'GET /schemas/guids/:guid/ids': (call) =>
    Array.from(new Set(usesOfGuid(call).map(({ id }) => id)), (id) => ({ context: '.', id })),
  'GET /subjects': (call) => call.page(subjectsOf(call)),
  'GET /subjects/:subject/versions'(call) {
    const versions = call.state.subject(call.subject, call.deleted);
    return call.page(versions.filter((one) => one.deleted || !call.flag('deletedOnly')).map((one) => one.version));
  },
  'GET /subjects/:subject/versions/:version': (call) => versionBody(call, versionOf(call)),
  'GET /subjects/:subject/versions/:version/schema': (call) => textOf(call, versionOf(call)),
  'GET /subjects/:subject/versions/:version/referencedby'(call) {
    const referrers = call.state
      .referrers([versionOf(call)], call.deleted)
      .filter(({ subject }) => maySee(call.user, subject));
    return call.page([...new Set(referrers.map(({ id }) => id))].sort((a, b) => a - b));
  },
  'GET /subjects/:subject/metadata'(call) {
    const values = call.query.getAll('value');
    const found = call.state.subject(call.subject, call.deleted).findLast(({ metadata = {} }) => {
      const { properties } = metadata as { properties?: Record<string, unknown> };
      return call.query.getAll('key').every((key, index) => properties?.[key] === values[index]);
    });
    return versionBody(call, found ?? fail('schemaNotFound', 'Schema not found'));
  },
  'POST /subjects/:subject'(call) {
    const { state, subject, deleted, normalize } = call;
    const input = readSchema(call.body);
    const versions = state.subject(subject, deleted);
    for (const schema of [input, changes.withInheritedContract(state, subject, input)]) {
      const found = findSame(state, versions, parse(state, schema, true), normalize);
      if (found !== undefined) return versionBody(call, found);
    }
    return fail('schemaNotFound', 'Schema not found');
  },
  'POST /compatibility/subjects/:subject/versions/:version?'(call) {
    const { state, subject } = call;
    const schema = parse(state, readSchema(call.body)).checked(state.effectiveConfig(subject).validateNewSchemas);
    const messages = incompatibilities(state, subject, schema, comparedVersions(call));
    return { is_compatible: messages.length === 0, messages: call.flag('verbose') ? messages : undefined };
  },
  'GET /config/:subject?'(call) {
    const { state, scope } = call;
    if (scope === undefined || call.flag('defaultToGlobal')) return state.effectiveConfig(scope);
    return state.configs.get(scope) ?? fail('configNotFound', `Subject '${scope}' uses the global config`);
  },
  'GET /mode/:subject?'(call) {
    const { state, scope } = call;
    if (scope === undefined || call.flag('defaultToGlobal')) return { mode: state.effectiveMode(scope) };
    return { mode: state.modes.get(scope) ?? fail('modeNotFound', `Subject '${scope}' uses the global mode`) };
  },
};

export const commands: Endpoints<changes.Change<unknown>> = {
  'POST /subjects/:subject/versions'(call) {
    const { records, result } = changes.register(call.state, call.subject, readSchema(call.body), call.normalize);
    const stored = { ...result, guid: guidOf(result), deleted: false };
    return { records, result: { id: result.id, version: result.version, ...schemaBody(call, stored) } };
  },
  'DELETE /subjects/:subject': (call) => changes.deleteSubject(call.state, call.subject, call.flag('permanent')),
  'DELETE /subjects/:subject/versions/:version': (call) =>
    changes.deleteVersion(call.state, call.subject, call.version, call.flag('permanent')),
  'PUT /config/:subject?'({ state, scope, body }) {
    const update = readConfig(body, (field) =>
      fail(
        'invalidConfig',
        `The field '${field}' is not supported: a config has 'compatibility', 'normalize' and 'validateNewSchemas'`,
      ),
    );
    return changes.updateConfig(state, scope, update);
  },
  'DELETE /config/:subject?': ({ state, scope }) => changes.deleteConfig(state, scope),
  'PUT /mode/:subject?': (call) => changes.setMode(call.state, call.scope, readMode(call.body), call.flag('force')),
  'DELETE /mode/:subject?': (call) => changes.deleteMode(call.state, call.scope, call.flag('recursive')),
};

function subjectsOf(call: Call): string[] {
  // Clients put the default context, or the wildcard for all contexts, before the prefix.
  const prefix = (call.query.get('subjectPrefix') ?? '').replace(/^:[.*]:/, '');
  const subjects = call.state
    .subjects(call.deleted)
    .filter((subject) => subject.startsWith(prefix) && maySee(call.user, subject));
  return subjects.filter((subject) => !call.flag('deletedOnly') || call.state.versions(subject).length === 0);
}

function usesOf(call: Call, deleted = call.deleted): StoredVersion[] {
  const { id = '' } = call.params;
  // In another context, the id would denote another schema.
  if (/^:\.[^:]/.test(call.query.get('subject') ?? '')) fail('invalidSubject', 'Schema contexts are not supported');
  const uses = /^\d+$/.test(id) ? call.state.withId(Number(id)) : [];
  return visibleUses(call, id, uses).filter((one) => deleted || !one.deleted);
}

function usesOfGuid(call: Call): StoredVersion[] {
  const wanted = call.params.guid!.toLowerCase();
  const found = call.state.schemas().filter(({ guid, formerGuid }) => guid === wanted || formerGuid === wanted);
  return visibleUses(
    call,
    call.params.guid!,
    found.flatMap(({ id }) => call.state.withId(id)),
  );
}

/** A forbidden schema is not reported as missing, because consumers would then treat its records as invalid. */
function visibleUses(call: Call, id: string, uses: readonly StoredVersion[]): StoredVersion[] {
  if (uses.length === 0) fail('schemaNotFound', `Schema ${id} not found`);
  const own = uses.filter(({ subject }) => maySee(call.user, subject));
  const visible = own.length > 0 ? own : uses.filter((one) => isReferenced(call, one));
  return visible.length > 0
    ? visible
    : fail('forbidden', `${call.user.name} needs Read on a topic that has a subject with schema ${id}.`);
}

function versionOf({ state, subject, version, deleted }: Call): StoredVersion {
  // Even with deleted=true, `latest` prefers a version that is not deleted.
  return state.find(subject, version) ?? state.version(subject, version, deleted);
}

function comparedVersions(call: Call): StoredVersion[] {
  const { state, subject } = call;
  if (call.params.version === undefined) return state.versions(subject);
  // Any schema may be the first version of a subject.
  if (call.version === latest) return state.versions(subject).slice(-1);
  return [state.find(subject, call.version) ?? fail('versionNotFound', `Version ${call.version} not found.`)];
}

function textOf({ state, query }: Call, stored: StoredVersion): string {
  const format = query.get('format');
  const isDerived = format === 'serialized' || (format === 'resolved' && stored.references?.length);
  return isDerived ? formattedText(state, stored, format) : stored.schema;
}

function schemaBody(call: Call, stored: StoredVersion): Schema & { readonly guid: string } {
  return { guid: stored.guid, ...schemaFields(stored), schemaType: stored.schemaType, schema: textOf(call, stored) };
}

function versionBody(call: Call, stored: StoredVersion): StoredVersion {
  const { subject, version, id, ts, deleted } = stored;
  return { subject, version, id, ...schemaBody(call, stored), ts, deleted };
}
