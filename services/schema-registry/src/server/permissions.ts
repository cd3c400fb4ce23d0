import { type RestOperation, type RestUser, requirePermission } from '@naru/http';
import { topicOfSubject } from '../subject-topic.ts';
import type { Call, Endpoints } from './call.ts';
import { latest, readSchema } from './input.ts';
import type { StoredVersion } from './records.ts';

/** Producers look schemas up too, so Write is sufficient. */
export function maySee(user: RestUser, subject: string): boolean {
  if (user.may('describe-configs')) return true;
  const topic = topicOfSubject(subject);
  return user.may('read', topic) || user.may('write', topic);
}

/** A schema is useless without those to which it refers, so whoever may see it may see these versions too. */
export function isReferenced({ state, user }: Call, stored: StoredVersion): boolean {
  const seen = new Set([stored]);
  for (let found = [stored]; found.length > 0; ) {
    found = state.referrers(found, true).filter((one) => !seen.has(one));
    if (found.some(({ subject }) => maySee(user, subject))) return true;
    for (const one of found) seen.add(one);
  }
  return false;
}

/** Fails in the same way whether or not the subject exists. */
function requireVisible(call: Call, subject: string, version = latest): void {
  if (maySee(call.user, subject)) return;
  const stored = version === latest ? undefined : call.state.find(subject, version, true);
  if (stored === undefined || !isReferenced(call, stored))
    requirePermission(call.user, 'read', topicOfSubject(subject));
}

type Check = (call: Call) => void;

const anyUser: Check = () => {};
/** The handler returns only what the user may see. */
const perItem: Check = () => {};
const seeSubject: Check = (call) => call.scope === undefined || requireVisible(call, call.scope);
const seeVersion: Check = (call) => requireVisible(call, call.subject, call.version);
/** Modes and imports decide about ids, which all subjects share. */
const administer: Check = ({ user }) => requirePermission(user, 'alter');

function change(operation: RestOperation): Check {
  return (call) =>
    call.scope === undefined ? administer(call) : requirePermission(call.user, operation, topicOfSubject(call.scope));
}

/** A reference would reveal its target through `format=resolved` and through the reasons of an incompatibility. */
function withSchema(check: Check): Check {
  return (call) => {
    check(call);
    for (const { subject, version } of readSchema(call.body).references ?? []) requireVisible(call, subject, version);
  };
}

/** What each endpoint requires of a user of the cluster. The server does not start if an endpoint is missing here. */
export const permissions: Endpoints<void> = {
  'GET /': anyUser,
  'GET /v1/metadata/id': anyUser,
  'GET /v1/metadata/version': anyUser,
  'GET /v1/metadata/topics': ({ user }) => requirePermission(user, 'describe-configs'),
  'GET /contexts': anyUser,
  'GET /schemas/types': anyUser,
  'GET /schemas': perItem,
  'GET /schemas/ids/:id': perItem,
  'GET /schemas/ids/:id/schema': perItem,
  'GET /schemas/ids/:id/subjects': perItem,
  'GET /schemas/ids/:id/versions': perItem,
  'GET /schemas/guids/:guid': perItem,
  'GET /schemas/guids/:guid/ids': perItem,
  'GET /subjects': perItem,
  'GET /subjects/:subject/versions': seeSubject,
  'GET /subjects/:subject/versions/:version': seeVersion,
  'GET /subjects/:subject/versions/:version/schema': seeVersion,
  'GET /subjects/:subject/versions/:version/referencedby': seeSubject,
  'GET /subjects/:subject/metadata': seeSubject,
  'GET /config/:subject?': seeSubject,
  'GET /mode/:subject?': seeSubject,
  'POST /subjects/:subject': withSchema(seeSubject),
  'POST /compatibility/subjects/:subject/versions/:version?': withSchema(seeSubject),
  'POST /subjects/:subject/versions'(call) {
    withSchema(change('write'))(call);
    if (readSchema(call.body).id !== undefined) administer(call);
  },
  'DELETE /subjects/:subject': change('delete'),
  'DELETE /subjects/:subject/versions/:version': change('delete'),
  'PUT /config/:subject?': change('alter-configs'),
  'DELETE /config/:subject?': change('alter-configs'),
  'PUT /mode/:subject?': administer,
  'DELETE /mode/:subject?': administer,
};
