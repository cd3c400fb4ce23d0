import type { Copier } from './copier.ts';
import type { FaultyCluster } from './faulty-cluster.ts';

export interface FaultTargets {
  readonly cluster: FaultyCluster;
  readonly copiers: readonly Copier[];
  readonly output: string;
  readonly group: string;
}

/** A fault that is injected while records are copied. The copy must resume before the fault ends. */
export interface Fault {
  readonly name: string;
  begin(targets: FaultTargets): Promise<number>;
  end(targets: FaultTargets, victim: number): Promise<void>;
}

export const brokerFaults: readonly Fault[] = [
  {
    name: 'the leader of an output partition is killed',
    begin: async ({ cluster, output }) => {
      const victim = cluster.leaderOf(output, 0);
      await cluster.kill(victim);
      return victim;
    },
    end: ({ cluster }, victim) => cluster.restart(victim),
  },
  {
    name: 'the coordinator of a transaction is stopped',
    begin: async ({ cluster }) => {
      const [known] = await cluster.sdk.admin().listTransactions();
      if (known === undefined) throw new Error('no coordinator knows a transaction');
      cluster.signal(known.coordinator, 'SIGSTOP');
      return known.coordinator;
    },
    end: async ({ cluster }, victim) => cluster.signal(victim, 'SIGCONT'),
  },
  {
    name: 'the coordinator of the group is cut off',
    begin: async ({ cluster, group }) => {
      const [described] = await cluster.sdk.admin().describeGroups([group]).settled();
      if (described?.error !== undefined || described === undefined)
        throw new Error(`the group ${group} has no coordinator`);
      cluster.cutOff(described.coordinator.id);
      return described.coordinator.id;
    },
    end: async ({ cluster }) => cluster.heal(),
  },
];

/** A second member takes over meanwhile. */
export const memberFaults: readonly Fault[] = [
  {
    name: 'a copying process is killed',
    begin: async ({ copiers }) => {
      await copiers[0]?.kill();
      return 0;
    },
    end: async ({ copiers }) => copiers[0]?.start(),
  },
  {
    name: 'a copying process is stopped, until others have its partitions',
    begin: async ({ copiers }) => {
      copiers[1]?.signal('SIGSTOP');
      return 1;
    },
    end: async ({ copiers }) => copiers[1]?.signal('SIGCONT'),
  },
  {
    // This acts like an immediate session expiry. The members detect it in the middle of a transaction.
    name: 'all members are removed from the group',
    begin: async ({ cluster, group }) => {
      await cluster.sdk.admin().removeMembersFromConsumerGroup(group).settled();
      return 0;
    },
    end: async () => {},
  },
];

/**
 * Faults for clients that cannot be fenced after a rebalance. A single member restarts with the same transactional id.
 */
export const onlyMemberFaults: readonly Fault[] = [
  {
    name: 'the copying process is killed and started again',
    begin: async ({ copiers }) => {
      await copiers[0]?.kill();
      copiers[0]?.start();
      return 0;
    },
    end: async () => {},
  },
];
