import type { ClientQuota } from '../../metadata/client-quota.ts';

/**
 * The quota of a client and the key of its account. Clients with the same user and client id in this key share the
 * account.
 */
export interface FoundQuota {
  readonly perSecond: number;
  readonly user: string;
  readonly clientId: string;
}

/** Rates by name. The null key holds the default. */
type Rates = Map<string | null, number>;

interface UserRules {
  own: number | undefined;
  readonly clients: Rates;
}

/**
 * The quotas of one type for users and client ids. The most specific quota applies, in Kafka's order: the quotas of the
 * user, then the default for all users, then quotas without a user. Within each of these levels, the order is the quota
 * of the client id, then the default for all client ids, then the quota without a client id.
 */
export class QuotaRules {
  readonly #users = new Map<string | null, UserRules>();
  readonly #clients: Rates = new Map();

  /** `kind` is the quota type, for example `producer_byte_rate`. */
  constructor(quotas: Iterable<ClientQuota>, kind: string) {
    for (const { entity, limits } of quotas) {
      const rate = limits.get(kind);
      // IP address quotas are a separate type, so the rules can treat an address as a client id.
      const { user, 'client-id': clientId = entity.ip } = entity;
      if (rate === undefined) continue;
      if (user === undefined) {
        if (clientId !== undefined) this.#clients.set(clientId, rate);
        continue;
      }
      const rules = this.#users.get(user) ?? { own: undefined, clients: new Map() };
      this.#users.set(user, rules);
      if (clientId === undefined) rules.own = rate;
      else rules.clients.set(clientId, rate);
    }
  }

  get isEmpty(): boolean {
    return this.#users.size === 0 && this.#clients.size === 0;
  }

  /** Returns undefined if the client has no quota. */
  find(user: string, clientId: string): FoundQuota | undefined {
    for (const name of [user, null]) {
      const rules = this.#users.get(name);
      if (rules === undefined) continue;
      const rate = rules.clients.get(clientId) ?? rules.clients.get(null);
      if (rate !== undefined) return { perSecond: rate, user, clientId };
      if (rules.own !== undefined) return { perSecond: rules.own, user, clientId: '' };
    }
    const rate = this.#clients.get(clientId) ?? this.#clients.get(null);
    return rate === undefined ? undefined : { perSecond: rate, user: '', clientId };
  }
}
