import { createHash } from 'node:crypto';
import type { Logger } from '@naru/observability';
import type { Clock } from '@naru/runtime';
import type { Credentials } from '../credentials.ts';
import { HttpError } from '../http-error.ts';
import type { RestUser } from './rest-user.ts';

/** A revoked permission or password works for at most this long. */
const validMs = 4_000;
/** A lease that is in use is renewed in the background, so that requests do not wait for the brokers. */
const renewalMs = 3_000;
/** An expired lease still tells which topics to ask for. */
const keptMs = 60_000;
const leasesMax = 10_000;
const topicsPerQuery = 2_000;
/** Each query makes a broker hash a password. Unknown callers must leave room for those that have signed in. */
const queriesMax = { unknown: 128, known: 512 };

interface Login {
  readonly credentials: Credentials;
  readonly host: string;
}

interface Permissions {
  readonly principal: string;
  readonly cluster: readonly string[];
  readonly topics: Map<string, readonly string[]>;
}

export interface Brokers {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly admin: {
    /** Returns undefined if the credentials are not valid. */
    describePermissions(
      query: Login & { readonly topics: readonly string[] },
      options: { readonly timeoutMs: number },
    ): Promise<Permissions | undefined>;
  };
}

interface Lease {
  readonly askedMs: number;
  readonly permissions: Promise<Permissions | undefined>;
  readonly usedTopics: Set<string>;
  isRenewing: boolean;
}

/** Lets the brokers authenticate their users and evaluate their ACLs, and keeps the results for a few seconds. */
export class ClusterUsers {
  readonly #brokers: Brokers;
  readonly #logger: Pick<Logger, 'error'>;
  /** By a digest of the login. The oldest is first. */
  readonly #leases = new Map<string, Lease>();
  #queries = 0;
  #loggedMs = Number.NEGATIVE_INFINITY;

  constructor(brokers: Brokers, logger: Pick<Logger, 'error'>) {
    this.#brokers = brokers;
    this.#logger = logger;
  }

  /** Returns undefined if the credentials are not valid. Fails with status 503 if the brokers cannot be asked. */
  async authenticate(login: Login): Promise<RestUser | undefined> {
    const lease = this.#leaseOf(login);
    const permissions = await lease.permissions;
    return permissions && this.#userOf(login, permissions, lease.usedTopics);
  }

  #leaseOf(login: Login): Lease {
    const key = createHash('sha256').update(JSON.stringify(login)).digest('base64');
    const askedMs = this.#brokers.clock.monotonicMs();
    const last = this.#leases.get(key);
    const isValid = last !== undefined && askedMs - last.askedMs < validMs;
    if (isValid && (last.isRenewing || askedMs - last.askedMs < renewalMs)) return last;
    const permissions = this.#ask(login, last?.usedTopics ?? [], last ? queriesMax.known : queriesMax.unknown);
    const next = { askedMs, permissions, usedTopics: new Set<string>(), isRenewing: false };
    if (isValid) last.isRenewing = true;
    else this.#keep(key, next);
    permissions.then(
      (found) => {
        if (found === undefined) this.#leases.delete(key);
        else if (this.#leases.get(key) === last) this.#keep(key, next);
      },
      () => this.#leases.get(key) === next && this.#leases.delete(key),
    );
    return isValid ? last : next;
  }

  #keep(key: string, lease: Lease): void {
    this.#leases.delete(key);
    for (const [oldest, { askedMs }] of this.#leases) {
      if (this.#leases.size < leasesMax && lease.askedMs - askedMs < keptMs) break;
      this.#leases.delete(oldest);
    }
    this.#leases.set(key, lease);
  }

  #userOf(login: Login, { principal, cluster, topics }: Permissions, used: Set<string>): RestUser {
    const missing = new Set<string>();
    const may: RestUser['may'] = (operation, topic) => {
      if (topic === undefined) return cluster.includes(operation);
      used.add(topic);
      if (!topics.has(topic)) missing.add(topic);
      return topics.get(topic)?.includes(operation) ?? false;
    };
    const decide: RestUser['decide'] = async (decision) => {
      for (;;) {
        missing.clear();
        try {
          const result = decision();
          if (missing.size === 0) return result;
        } catch (error) {
          if (missing.size === 0) throw error;
        }
        const more = await this.#ask(login, missing, queriesMax.known);
        if (more === undefined) throw new HttpError(401, 'The credentials are no longer valid');
        for (const [topic, operations] of more.topics) topics.set(topic, operations);
      }
    };
    return { name: principal, isRestricted: true, may, decide };
  }

  async #ask(login: Login, topics: Iterable<string>, limit: number): Promise<Permissions | undefined> {
    if (this.#queries >= limit) throw unavailable('Too many users are being authenticated; try again');
    this.#queries++;
    try {
      return await this.#brokers.admin.describePermissions(
        { ...login, topics: [...topics].slice(0, topicsPerQuery) },
        { timeoutMs: validMs },
      );
    } catch (error) {
      const nowMs = this.#brokers.clock.monotonicMs();
      if (nowMs - this.#loggedMs >= validMs) {
        this.#loggedMs = nowMs;
        const needs = 'brokers of Naru 0.4 or later with a SASL listener, and Describe on the cluster';
        this.#logger.error(
          { reason: (error as Error).message },
          `cannot check the cluster's users, which needs ${needs}`,
        );
      }
      throw unavailable(
        "The brokers cannot be asked for the user's permissions; the log of this server has the reason",
      );
    } finally {
      this.#queries--;
    }
  }
}

function unavailable(message: string): HttpError {
  return new HttpError(503, message, { 'retry-after': '1' });
}
