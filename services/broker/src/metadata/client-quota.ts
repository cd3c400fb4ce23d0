import { encodeJson, ZnodeFields } from './znode-fields.ts';

/** The types of an entity, spelled as in Kafka's protocol. */
export const quotaEntityTypes = ['user', 'client-id', 'ip'] as const;
export type QuotaEntityType = (typeof quotaEntityTypes)[number];

/**
 * The entity to which a quota applies: a user, a client id, a user's client id, or an IP address. Null is the default
 * for entities without their own quota, and each such entity receives the full quota.
 */
export type QuotaEntity = { readonly [Type in QuotaEntityType]?: string | null };

/** The limits of one entity, by Kafka's names: `producer_byte_rate`. */
export interface ClientQuota {
  readonly entity: QuotaEntity;
  readonly limits: ReadonlyMap<string, number>;
}

/**
 * Identifies an entity, also as the name of its znode: `user=alice&client-id` is the default of all client ids of the
 * user alice.
 */
export function quotaKey(entity: QuotaEntity): string {
  const parts = quotaEntityTypes.map((type) => {
    const name = entity[type];
    if (name === undefined) return undefined;
    return name === null ? type : `${type}=${encodeURIComponent(name)}`;
  });
  return parts.filter((part) => part !== undefined).join('&');
}

/** `/config/quotas/KEY`. The entity is part of the content, so that no reader depends on the spelling of the key. */
export function encodeClientQuota({ entity, limits }: ClientQuota): Uint8Array {
  return encodeJson({ version: 1, entity, limits: Object.fromEntries(limits) });
}

export function decodeClientQuota(path: string, data: Uint8Array): ClientQuota {
  const fields = ZnodeFields.parse(path, data);
  fields.version(1);
  const named = fields.object('entity');
  const entity: { [Type in QuotaEntityType]?: string | null } = {};
  for (const type of quotaEntityTypes) if (named.has(type)) entity[type] = named.optionalText(type) ?? null;
  if (Object.keys(entity).length === 0) fields.fail('entity is empty');
  const values = fields.object('limits');
  return { entity, limits: new Map(values.names().map((name) => [name, values.positive(name)])) };
}
