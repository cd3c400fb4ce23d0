import { brokerMethods, type quotas } from '@naru/rpc';
import type { Cluster } from '../cluster/cluster.ts';
import { isListOf, isObject, isText, mustBe } from '../usage.ts';
import type { AdminCallOptions } from './admin-options.ts';
import { sendToAnyBroker, type TimeLimit } from './call-runner.ts';
import { toError } from './conversions.ts';
import { checkFields } from './ignored-arguments.ts';
import type {
  ClientQuota,
  ClientQuotaAlteration,
  ClientQuotaFilter,
  ClientQuotaOutcome,
  QuotaEntity,
} from './quota-results.ts';

/** The parts of an entity by their names in Kafka's protocol. */
const types = { user: 'user', clientId: 'client-id', ip: 'ip' } as const;
const parts = Object.keys(types) as readonly (keyof typeof types)[];
const matches = { exact: 0, default: 1, any: 2 } as const;

/** Admin calls for client quotas. */
export class QuotaAdmin {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async describe(filter: ClientQuotaFilter, limit: TimeLimit): Promise<ClientQuota[]> {
    const isValid =
      isObject(filter) &&
      parts.every((part) => [undefined, null, true].includes(filter[part] as never) || isText(filter[part]));
    mustBe(isValid, "describeClientQuotas takes a filter: describeClientQuotas({ user: 'alice', clientId: null })");
    checkFields('describeClientQuotas', [filter], [...parts, 'strict']);
    const filters = parts.flatMap((part): quotas.QuotaFilter[] => {
      const name = filter[part];
      if (name === undefined) return [];
      const match = name === true ? matches.any : name === null ? matches.default : matches.exact;
      return [{ type: types[part], match, name: typeof name === 'string' ? name : '' }];
    });
    const request = { filters, strict: filter.strict ?? false };
    const response = await sendToAnyBroker(this.#cluster, brokerMethods.describeClientQuotas, request, limit);
    const error = toError(response.errorCode, response.errorMessage);
    if (error !== undefined) throw error;
    return response.quotas.map(({ entity, limits }) => ({ entity: toEntity(entity), limits }));
  }

  async alter(
    alterations: readonly ClientQuotaAlteration[],
    options: AdminCallOptions,
    limit: TimeLimit,
  ): Promise<ClientQuotaOutcome[]> {
    const isValid = (one: unknown): boolean => isObject(one) && isObject(one.entity) && isObject(one.set ?? {});
    const form = "[{ entity: { user: 'alice' }, set: { producer_byte_rate: 1_048_576 } }]";
    mustBe(isListOf(isValid, alterations), `alterClientQuotas takes a list of changes: ${form}`);
    checkFields(
      'alterClientQuotas',
      alterations.map(({ entity }) => entity),
      parts,
    );
    checkFields('alterClientQuotas', alterations, ['entity', 'set', 'remove']);
    const request = { alterations: alterations.map(toWire), validateOnly: options.validateOnly ?? false };
    const { results } = await sendToAnyBroker(this.#cluster, brokerMethods.alterClientQuotas, request, limit);
    return alterations.map(({ entity }, i) => {
      const { errorCode = 0, errorMessage = '' } = results[i] ?? {};
      return { entity, error: toError(errorCode, errorMessage) };
    });
  }
}

function toWire({ entity, set = {}, remove = [] }: ClientQuotaAlteration): quotas.QuotaAlteration {
  const given = Object.entries(set).filter(([, value]) => value !== undefined);
  return {
    entity: parts.flatMap((part) => {
      const name = entity[part];
      return name === undefined ? [] : [{ type: types[part], name: name ?? undefined }];
    }),
    operations: [
      ...given.map(([key, value]) => ({ key, value: Number(value), remove: false })),
      ...remove.map((key) => ({ key, value: 0, remove: true })),
    ],
  };
}

function toEntity(entity: readonly quotas.QuotaEntityPart[]): QuotaEntity {
  const named = entity.flatMap(({ type, name }) => {
    const part = parts.find((one) => types[one] === type);
    return part === undefined ? [] : [[part, name ?? null] as const];
  });
  return Object.fromEntries(named);
}
