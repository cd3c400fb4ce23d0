import { HttpError } from '@naru/http';
import type { ApiRequest } from '../api-route.ts';
import { type QuotaEntity, quotaNames, type ScramMechanism, scramMechanisms } from '../api-types.ts';
import { userList } from '../cluster/access-control.ts';
import type { Planner } from './plan.ts';

export const setUser: Planner = async (input, request) => {
  const user = input.only('user', 'password', 'mechanism').text('user');
  const existing = await mechanismsOf(user, request);
  const problem = request.view.userNameProblem(user);
  if (problem !== undefined) throw new HttpError(400, problem);
  const password = input.text('password');
  const accepted = request.view.scramMechanisms;
  // An existing credential is replaced too, because its old password would otherwise remain.
  const usual = scramMechanisms.filter((one) => accepted.length === 0 || [...accepted, ...existing].includes(one));
  const mechanisms = input.has('mechanism') ? [input.oneOf('mechanism', scramMechanisms)] : usual;
  const isNew = existing.length === 0;
  const kept = existing.filter((mechanism) => !mechanisms.includes(mechanism));
  const replaced = ['The sessions of this user in the console end, and clients need the new password to reconnect.'];
  return {
    summary: isNew ? `Create the user ${user}.` : `Replace the password of ${user}.`,
    columns: ['Mechanism', 'Credential'],
    rows: mechanisms.map((mechanism) => [mechanism, existing.includes(mechanism) ? 'replaced' : 'new']),
    warnings: isNew
      ? []
      : [...replaced, ...kept.map((mechanism) => `The old password remains valid for ${mechanism}.`)],
    confirmation: isNew ? undefined : user,
    apply: async (admin) => {
      // As in Kafka, one request can change only one credential of a user.
      for (const mechanism of mechanisms)
        await admin.alterUserScramCredentials([{ user, mechanism, password }]).orThrow();
      return isNew ? `The user ${user} was created.` : `The password of ${user} was replaced.`;
    },
  };
};

export const deleteUser: Planner = async (input, request) => {
  const user = input.only('user').text('user');
  const mechanisms = await mechanismsOf(user, request);
  if (mechanisms.length === 0) throw new HttpError(404, `there is no user ${user}`);
  const own = request.user.principal === `User:${user}` ? ['This is your own user. You will be signed out.'] : [];
  return {
    summary: `Delete the user ${user}.`,
    columns: ['Mechanism', 'Credential'],
    rows: mechanisms.map((mechanism) => [mechanism, 'deleted']),
    warnings: [...own, 'The ACLs and quotas of the user remain. Its clients keep their open connections.'],
    confirmation: user,
    apply: async (admin) => {
      for (const mechanism of mechanisms) await admin.alterUserScramCredentials([{ user, mechanism }]).orThrow();
      return `The user ${user} was deleted.`;
    },
  };
};

async function mechanismsOf(user: string, request: ApiRequest): Promise<readonly ScramMechanism[]> {
  request.user.require('alter', 'cluster');
  return (await userList(request)).find(({ name }) => name === user)?.mechanisms ?? [];
}

export const setQuota: Planner = async (input, { user, access }) => {
  user.require('alter-configs', 'cluster');
  const parts = input.only('entity', 'limits').object('entity').only('user', 'clientId', 'ip');
  if (parts.names.length === 0) throw new HttpError(400, 'a quota needs a user, a client id or an IP address');
  const entity: QuotaEntity = Object.fromEntries(
    parts.names.map((name) => [name, parts.has(name) ? parts.text(name) : null]),
  );
  const limits = input.object('limits').only(...quotaNames);
  const [current] = await access.admin.describeClientQuotas({ ...entity, strict: true });
  const changes = quotaNames.flatMap((name) => {
    const [before, after] = [current?.limits[name] ?? null, limits.value(name)];
    if (after === undefined || after === before) return [];
    if (after === null || (typeof after === 'number' && after > 0)) return [{ name, before, after }];
    throw new HttpError(400, `${name} must be a positive number, or null to remove the limit`);
  });
  const set = Object.fromEntries(changes.flatMap(({ name, after }) => (after === null ? [] : [[name, after]])));
  const alteration = { entity, set, remove: changes.filter(({ after }) => after === null).map(({ name }) => name) };
  if (changes.length > 0) await access.admin.alterClientQuotas([alteration], { validateOnly: true }).orThrow();
  const who = Object.entries({ user: entity.user, 'client id': entity.clientId, address: entity.ip })
    .flatMap(([kind, name]) =>
      name === undefined ? [] : name === null ? `the default ${kind}` : `the ${kind} ${name}`,
    )
    .join(' with ');
  return {
    summary: changes.length === 0 ? `These are already the quotas of ${who}.` : `Change the quotas of ${who}.`,
    columns: ['Quota', 'Before', 'After'],
    rows: changes.map(({ name, before, after }) => [name, before ?? 'none', after ?? 'none']),
    apply: async (admin) => {
      await admin.alterClientQuotas([alteration]).orThrow();
      return `The quotas of ${who} were changed.`;
    },
  };
};
