import type { WriteOperation } from '@naru/coordinator-client';
import {
  type ClientQuota,
  encodeClientQuota,
  type QuotaEntity,
  type QuotaEntityType,
  quotaEntityTypes,
  quotaKey,
} from '../../metadata/client-quota.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { paths } from '../../metadata/znode-paths.ts';
import { addressText } from './address-text.ts';
import { type ControllerGuard, controllerCheck } from './planner.ts';
import { type Refusal, refuse } from './refusal.ts';
import { userNameProblem } from './user-name.ts';

/** The maximum number of entities with quotas. Every broker holds them in memory. */
export const clientQuotasMax = 10_000;
/** The coordinators' limit for the length of a path. */
const pathLengthMax = 1_024;

/** A requested change to the quotas of one entity. */
export interface QuotaAlteration {
  readonly entity: readonly { readonly type: string; readonly name: string | null }[];
  readonly ops: readonly { readonly key: string; readonly value: number; readonly remove: boolean }[];
}

interface QuotaForm {
  readonly isWhole: boolean;
  readonly max: number;
}

const bytes: QuotaForm = { isWhole: true, max: Number.MAX_SAFE_INTEGER };
const share: QuotaForm = { isWhole: false, max: Number.MAX_VALUE };

/** The quotas that apply to users and client ids. */
const ofClients: Readonly<Record<string, QuotaForm>> = {
  producer_byte_rate: bytes,
  consumer_byte_rate: bytes,
  request_percentage: share,
  controller_mutation_rate: share,
};
/** The quotas that apply to IP addresses. */
const ofAddresses: Readonly<Record<string, QuotaForm>> = {
  connection_creation_rate: { isWhole: true, max: 0x7fff_ffff },
};

/**
 * Changes the quotas of one entity, and deletes the znode of an entity without quotas. No version check is needed,
 * because only the controller writes these znodes and the image includes its last write.
 */
export function planAlterClientQuota(
  image: MetadataImage,
  { entity: named, ops }: QuotaAlteration,
  guard: ControllerGuard,
): { readonly ok: true; readonly multis: readonly (readonly WriteOperation[])[] } | Refusal {
  const entity = entityOf(named);
  if ('ok' in entity) return entity;
  const problem = problemIn(entity, ops);
  if (problem !== undefined) return refuse('INVALID_REQUEST', problem);
  const key = quotaKey(entity);
  const path = paths.clientQuota(key);
  if (path.length > pathLengthMax) return refuse('INVALID_REQUEST', 'The name is too long to have quotas.');
  const current = image.clientQuotas.get(key);
  const limits = changedLimits(current, ops);
  if (isSame(limits, current?.limits)) return { ok: true, multis: [] };
  if (limits.size === 0) return { ok: true, multis: [[controllerCheck(guard), { kind: 'delete', path }]] };
  const unmatchable = entity.user && ops.some(({ remove }) => !remove) && userNameProblem(entity.user, image.users);
  if (unmatchable) return refuse('INVALID_REQUEST', unmatchable);
  if (current === undefined && image.clientQuotas.size >= clientQuotasMax) {
    return refuse('POLICY_VIOLATION', `${clientQuotasMax} users, client ids and addresses already have quotas.`);
  }
  const data = encodeClientQuota({ entity, limits });
  const write: WriteOperation =
    current === undefined ? { kind: 'create', path, data } : { kind: 'set-data', path, data };
  return { ok: true, multis: [[controllerCheck(guard), write]] };
}

function changedLimits(current: ClientQuota | undefined, ops: QuotaAlteration['ops']): ReadonlyMap<string, number> {
  const limits = new Map(current?.limits);
  for (const { key, value, remove } of ops) {
    if (remove) limits.delete(key);
    else limits.set(key, value);
  }
  return limits;
}

function isSame(limits: ReadonlyMap<string, number>, before: ReadonlyMap<string, number> = new Map()): boolean {
  return limits.size === before.size && [...limits].every(([key, value]) => before.get(key) === value);
}

function entityOf(named: QuotaAlteration['entity']): QuotaEntity | Refusal {
  const entity: { [Type in QuotaEntityType]?: string | null } = {};
  for (const { type: given, name } of named) {
    const type = quotaEntityTypes.find((known) => known === given);
    if (type === undefined) {
      return refuse('INVALID_REQUEST', `Quotas apply to ${quotaEntityTypes.join(', ')}, not to '${given}'.`);
    }
    if (type in entity) return refuse('INVALID_REQUEST', `The entity has two names of the type ${type}.`);
    if (name === '') return refuse('INVALID_REQUEST', `The name of the ${type} is empty.`);
    entity[type] = type === 'ip' && name !== null ? (addressText(name) ?? '') : name;
    if (entity[type] === '') return refuse('INVALID_REQUEST', `'${name}' is not an IP address.`);
  }
  if (named.length === 0) return refuse('INVALID_REQUEST', 'The quota names no user, client id or address.');
  if ('ip' in entity && named.length > 1) {
    return refuse('INVALID_REQUEST', 'A quota for an address cannot name a user or client id as well.');
  }
  return entity;
}

function problemIn(entity: QuotaEntity, ops: QuotaAlteration['ops']): string | undefined {
  const forms = 'ip' in entity ? ofAddresses : ofClients;
  const seen = new Set<string>();
  for (const { key, value, remove } of ops) {
    const form = Object.hasOwn(forms, key) ? forms[key] : undefined;
    if (form === undefined) {
      const what = 'ip' in entity ? 'an address' : 'users and client ids';
      return `'${key}' is not a valid quota for ${what}. Valid quotas: ${Object.keys(forms).join(', ')}.`;
    }
    if (seen.has(key)) return `'${key}' is changed twice.`;
    seen.add(key);
    if (remove) continue;
    if (!(value > 0) || value > form.max) return `${key}=${value} is not a number above 0 and up to ${form.max}.`;
    if (form.isWhole && !Number.isInteger(value)) return `${key}=${value} is not a whole number.`;
  }
  return undefined;
}
