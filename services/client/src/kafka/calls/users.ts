// SCRAM credentials and quotas.
import { apis } from '@naru/kafka-protocol';
import { brokerMethods } from '@naru/rpc';
import { inOrderOf, type Translation, translate, withMessage } from './translation.ts';

const exactMatch = 0;

const alterCredentials = translate(brokerMethods.alterUserScramCredentials, async ({ alterations }, { connection }) => {
  const named = alterations.map((one) => ({ ...one, name: one.user }));
  const request = { deletions: named.filter((one) => one.remove), upsertions: named.filter((one) => !one.remove) };
  const { results } = await connection.call(apis.alterUserScramCredentials, request);
  const users = [...new Set(alterations.map(({ user }) => user))];
  return { users: inOrderOf(users, results.map(withMessage), ({ user }) => user) };
});

const describeCredentials = translate(brokerMethods.describeUserScramCredentials, async ({ users }, { connection }) => {
  const request = { users: users.length === 0 ? null : users.map((name) => ({ name })) };
  const response = await connection.call(apis.describeUserScramCredentials, request);
  const results = response.results.map((one) => ({ ...withMessage(one), credentials: [...one.credentialInfos] }));
  const names = users.length === 0 || response.errorCode !== 0 ? results.map(({ user }) => user).sort() : users;
  return { ...withMessage(response), users: inOrderOf(names, results, ({ user }) => user) };
});

const describeQuotas = translate(brokerMethods.describeClientQuotas, async ({ filters, strict }, { connection }) => {
  const components = filters.map(({ type, match, name }) => {
    return { entityType: type, matchType: match, match: match === exactMatch ? name : null };
  });
  const response = await connection.call(apis.describeClientQuotas, { components, strict });
  const quotas = (response.entries ?? []).map(({ entity, values }) => ({
    entity: entity.map(({ entityType, entityName }) => ({ type: entityType, name: entityName ?? undefined })),
    limits: Object.fromEntries(values.map(({ key, value }) => [key, value])),
  }));
  return { ...withMessage(response), quotas };
});

const alterQuotas = translate(
  brokerMethods.alterClientQuotas,
  async ({ alterations, validateOnly }, { connection }) => {
    const entries = alterations.map(({ entity, operations }) => ({
      entity: entity.map(({ type, name }) => ({ entityType: type, entityName: name ?? null })),
      ops: operations,
    }));
    const response = await connection.call(apis.alterClientQuotas, { entries, validateOnly });
    return { results: inOrderOf(entries.map(entityKey), response.entries, entityKey).map(withMessage) };
  },
);

/** Kafka returns the parts of an entity in any order. */
function entityKey({ entity }: { entity: readonly { entityType: string; entityName: string | null }[] }): string {
  const parts = entity.map(({ entityType, entityName }) => `${entityType}=${JSON.stringify(entityName)}`);
  return parts.sort().join(',');
}

export const userCalls: readonly Translation[] = [alterCredentials, describeCredentials, describeQuotas, alterQuotas];
