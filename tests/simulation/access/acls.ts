import { type CoordinatorSession, openSession } from '@naru/coordinator-client';
import {
  type AclEntry,
  type Operation,
  operations,
  patternKey,
  type ResourceType,
  resourceTypes,
} from '../../../services/broker/src/metadata/acl.ts';
import { encodeAcls } from '../../../services/broker/src/metadata/acl-codec.ts';
import { paths } from '../../../services/broker/src/metadata/znode-paths.ts';
import type { SimulatedCluster } from '../simulated-cluster.ts';

export interface Rule {
  readonly permission: 'allow' | 'deny';
  readonly operation: Operation | 'all';
  readonly type: ResourceType;
}

/** For each operation, the other operations whose Allow implies it. */
const including: { readonly [Included in Operation]?: readonly Operation[] } = {
  describe: ['read', 'write', 'delete', 'alter'],
  'describe-configs': ['alter-configs'],
};

export const everything: readonly Rule[] = resourceTypes.map((type) => ({
  permission: 'allow',
  operation: 'all',
  type,
}));

/** All permissions except the given ones and those that imply them. */
export function everythingBut(missing: readonly { readonly operation: Operation; readonly type: ResourceType }[]) {
  return resourceTypes.flatMap((type) => {
    const without = missing.filter((one) => one.type === type).map(({ operation }) => operation);
    const excluded = new Set(without.flatMap((operation) => [operation, ...(including[operation] ?? [])]));
    return operations
      .filter((operation) => !excluded.has(operation))
      .map((operation): Rule => ({ permission: 'allow', operation, type }));
  });
}

/** Replaces the ACLs of all clients, for all resources. */
export class Acls {
  readonly #cluster: SimulatedCluster;
  readonly #session: CoordinatorSession;
  #current: readonly Rule[] = [];

  private constructor(cluster: SimulatedCluster, session: CoordinatorSession) {
    this.#cluster = cluster;
    this.#session = session;
  }

  static async create(cluster: SimulatedCluster): Promise<Acls> {
    const session = await cluster.sim.complete(openSession(cluster.client.runtime, { servers: ['c1:2181'] }));
    return new Acls(cluster, session);
  }

  /** Resolves when all brokers have applied the rules. */
  async set(rules: readonly Rule[]): Promise<void> {
    const before = this.#current;
    if (JSON.stringify(rules) === JSON.stringify(before)) return;
    this.#current = rules;
    const writes = resourceTypes.flatMap((type): Parameters<CoordinatorSession['write']>[0] => {
      const entries = rules.filter((rule) => rule.type === type).map(entryOf);
      const [path, exists] = [pathOf(type), before.some((rule) => rule.type === type)];
      // As in a real cluster, a resource without ACLs has no znode.
      if (entries.length === 0) return exists ? [{ kind: 'delete', path }] : [];
      return [{ kind: exists ? 'set-data' : 'create', path, data: encodeAcls(entries) }];
    });
    const { zxid } = await this.#cluster.sim.complete(this.#session.write(writes));
    await this.#cluster.sim.runUntil(() =>
      this.#cluster.brokers.every(({ publisher }) => publisher.image.zxid >= zxid),
    );
  }
}

function pathOf(type: ResourceType): string {
  return paths.resourceAcls(patternKey({ type, patternType: 'literal', name: '*' }));
}

function entryOf({ permission, operation }: Rule): AclEntry {
  return { principal: 'User:ANONYMOUS', host: '*', operation, permission };
}
