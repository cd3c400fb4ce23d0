import type { Admin } from '@naru/client';
import { addCoordinator, QuorumClient, restoreCoordinator } from '@naru/coordinator';
import { BatchBuilder } from '@naru/record';
import type { brokerMethods, groupMethods, rebalancerMethods, shareMethods, transactionMethods } from '@naru/rpc';
import { initProducer, lead, moveReplica, transactionalProducer } from './history.ts';
import type { Ledger } from './ledger.ts';
import { hosts, ids, type Machines, type SavedDisks } from './machines.ts';
import { Writes } from './writes.ts';

interface Stage {
  readonly machines: Machines;
  readonly ledger: Ledger;
  readonly writes: Writes;
  readonly admin: Admin;
  readonly run: <Value>(work: Promise<Value>) => Promise<Value>;
}

type Operation = (stage: Stage) => Promise<unknown>;
type Api = keyof (typeof brokerMethods &
  typeof groupMethods &
  typeof transactionMethods &
  typeof rebalancerMethods &
  typeof shareMethods);
type Reading =
  | `${'list' | 'describe' | 'read' | 'find'}${string}`
  | `${string}${'Describe' | 'Fetch'}`
  | 'fetch'
  | 'metadata'
  | 'authenticate';
type GroupMembership = `${'join' | 'sync' | 'leave'}Group` | `${string}${'H' | 'h'}eartbeat`;

const events = { topic: 'events', partition: 0 };
const segments = { 'segment.ms': '2000', 'index.interval.bytes': '64', 'file.delete.delay.ms': '0' };
const acl = {
  pattern: { type: 'topic', name: 'other' },
  entry: { principal: 'User:shop', operation: 'read' },
} as const;
/** The authorizer lets the history have ACLs. */
export const operatedSettings = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'network.trusted': true,
  'super.users': 'User:ANONYMOUS',
};

/**
 * One operation for each API that changes stored state, in the order of the history. A new API does not compile until
 * it is here. A name refers to the operation that changes the same files in the same way.
 */
const apiOperations: Record<Exclude<Api, Reading | GroupMembership>, Operation | Api> = {
  createTopics: ({ writes }) => writes.createTopic('reused', [[1, 2, 3]], segments),
  produce: ({ writes, run }) => run(writes.send(Object.fromEntries(Array.from({ length: 40 }, (_, i) => [i, 'many'])))),
  initProducerId: 'endTransaction',
  endTransaction: async ({ machines, writes, run }) => {
    const producer = transactionalProducer(machines);
    const { transaction } = await run(writes.begin(producer, 'paid'));
    await run(transaction.abort());
    await run(writes.commit(producer, 'paid', 'first'));
  },
  writeMarkers: 'endTransaction',
  offsetCommit: async ({ writes }) => {
    for (const groupId of ['billing', 'gone']) await writes.commitOffset(groupId, 1);
  },
  commitTransactionOffsets: 'offsetCommit',
  deleteGroups: ({ admin, ledger, run }) =>
    run(admin.deleteGroups(['gone']).orThrow()).then(() => ledger.groupOffsets.delete('gone')),
  offsetDelete: 'deleteGroups',
  alterShareGroupOffsets: 'offsetCommit',
  clearGroupLosses: 'offsetCommit',
  retryDeadJobs: 'offsetCommit',
  deleteShareGroupOffsets: 'deleteGroups',
  deleteRecords: async ({ writes }) => {
    for (const topic of ['reused', 'events']) await writes.deleteRecords(topic, 3);
  },
  deleteTopics: (stage) => createAgain(stage, 'reused', segments),
  createPartitions: ({ admin, run }) => run(admin.createPartitions([{ topic: 'events', count: 2 }]).orThrow()),
  alterConfigs: ({ writes }) => writes.configure('events', 'retention.bytes', '1000000'),
  electLeaders: ({ machines }) => lead(machines, [events], 2),
  alterPartitionReassignments: async (stage) => {
    await reassign(stage, [2, 3]);
    await stage.run(stage.writes.send({ moved: 'away' }));
    await reassign(stage, ids);
  },
  alterRebalance: 'alterPartitionReassignments',
  alterReplicaLogDirs: async ({ machines }) => machines.directories > 1 && moveReplica(machines, events),
  createAcls: ({ admin, run }) => run(admin.createAcls([acl]).orThrow()),
  deleteAcls: 'createAcls',
  alterClientQuotas: ({ admin, run }) =>
    run(admin.alterClientQuotas([{ entity: { user: 'shop' }, set: { producer_byte_rate: 1_000 } }]).orThrow()),
  alterUserScramCredentials: 'alterClientQuotas',
  unregisterBroker: async ({ machines, admin, run }) => {
    machines.kill(['b3']);
    await machines.until('broker 3 has left', () => machines.areInSync([1, 2]));
    await run(admin.unregisterBroker(3));
    machines.start(hosts);
    await machines.until('broker 3 is back', () => machines.areInSync());
  },
};

/** The cluster begins as one host. A restore hides some faults, so only the history with two directories has one. */
const history: Record<string, Operation | Api> = {
  alone: async ({ machines, ledger, writes }) => {
    machines.memberIds = [1];
    machines.start(['c1', 'b1']);
    await machines.until('one host serves', () => machines.areInSync([1]));
    await writes.createTopic('events', [[1]]);
    await initProducer(machines, ledger);
  },
  secondVoter: (stage) => addVoter(stage, [1, 2]),
  thirdVoter: async (stage) => {
    await addVoter(stage, ids);
    stage.machines.start(hosts);
    await stage.machines.until('three brokers run', () => stage.machines.brokers.size === 3);
    await reassign(stage, ids);
  },
  ...apiOperations,
  // The snapshot and the indexes of this topic fit the offsets of the next one, which has none of its own.
  rolled: async ({ machines, writes, run }) => {
    await writes.createTopic('again', [[1, 2, 3]], { ...segments, 'segment.ms': '1' });
    const { transaction } = await run(writes.begin(transactionalProducer(machines), 'paid'));
    await run(transaction.abort());
  },
  unrolled: (stage) => createAgain(stage, 'again'),
  // The records that only broker 1 has are replaced by others of the same size, and no checkpoint follows.
  diverged: async ({ machines, writes, run }) => {
    await writes.configure('reused', 'segment.ms', '1000000000');
    await lead(machines, [events], 1);
    for (const value of ['gone', 'lost']) {
      const builder = new BatchBuilder({});
      builder.append(Buffer.from('diverged'), Buffer.from(value), machines.clientNode.runtime.clock.wallMs());
      machines.replica(1, events)?.append(builder.close(), false);
    }
    machines.kill(['b1']);
    await run(writes.send({ diverged: 'kept' }));
  },
  converged: async ({ machines }) => {
    machines.start(hosts);
    await machines.until('broker 1 is back', () => machines.areInSync());
  },
  // No election and no new segment follows, so nothing else distinguishes the files of these two topics.
  predecessor: async ({ writes, run }) => {
    await writes.createTopic('young', [[1, 2, 3]]);
    for (const value of ['gone', 'lost']) await run(writes.send({ successor: value }));
  },
  successor: (stage) => createAgain(stage, 'young'),
  restore: async (stage) => {
    const { machines } = stage;
    if (machines.directories === 1) return;
    await machines.stopAll();
    await runCommand(stage, 1, restoreCoordinator);
    machines.start(hosts);
    await machines.until('the restored cluster serves', () => machines.areInSync() && hasVoters(machines, 3));
  },
};

/** Runs the history, with records after each operation. Returns a copy of the disks from after each operation. */
export async function operate(machines: Machines, ledger: Ledger): Promise<Map<string, SavedDisks>> {
  const writes = new Writes(machines, ledger);
  const points = new Map<string, SavedDisks>();
  machines.settings = operatedSettings;
  for (const [name, operation] of Object.entries(history)) {
    if (typeof operation === 'string') continue;
    const run: Stage['run'] = (work) => machines.complete(`${name} ends`, work);
    await operation({ machines, ledger, writes, admin: machines.client.admin(), run });
    await run(writes.send({ [name]: 'done' }));
    await machines.sim.runFor(400);
    points.set(name, machines.save());
  }
  return points;
}

/** Replaces the topic that was created last. */
async function createAgain(
  { machines, admin, ledger, writes, run }: Stage,
  topic: string,
  configs = {},
): Promise<void> {
  await run(admin.deleteTopics([topic]).orThrow());
  await machines.until('the topic is gone', () => !machines.metadata?.topics.has(topic));
  ledger.partitions.pop();
  await writes.createTopic(topic, [[1, 2, 3]], configs);
}

async function reassign({ machines, admin, run }: Stage, replicas: readonly number[]): Promise<void> {
  await run(admin.alterPartitionReassignments([{ ...events, replicas }]).orThrow());
  await machines.until('the replicas have moved', () => {
    const now = machines.metadata?.topics.get(events.topic)?.partitions[0];
    return now?.replicas.join() === replicas.join() && now.adding.length === 0;
  });
}

async function addVoter(stage: Stage, memberIds: readonly number[]): Promise<void> {
  const { machines } = stage;
  machines.memberIds = memberIds;
  await runCommand(stage, memberIds.length, addCoordinator);
  machines.start([`c${memberIds.length}`]);
  await machines.until('the new coordinator votes', () => hasVoters(machines, memberIds.length));
}

function hasVoters({ coordinators }: Machines, count: number): boolean {
  const status = coordinators.get(count)?.status();
  return status?.members.filter(({ voter }) => voter).length === count && !status.isChanging && !status.isUnconfirmed;
}

/** Runs a command on the machine of a stopped coordinator. */
async function runCommand(
  { machines, run }: Stage,
  id: number,
  command: (client: QuorumClient) => Promise<void>,
): Promise<void> {
  await run(command(new QuorumClient(machines.node(`c${id}`).restart(), machines.coordinatorConfig(id))));
  machines.kill([`c${id}`]);
}
