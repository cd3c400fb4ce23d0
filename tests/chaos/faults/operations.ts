import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { epochStep } from '../../../services/broker/src/restore/adoption-plan.ts';
import type { Endpoint } from '../../harness/faults/network.ts';
import { waitUntil } from '../../harness/wait.ts';
import { spareBroker, spareCoordinator } from '../cluster/chaos-cluster.ts';
import { type Fault, type FaultContext, holdWithoutExit, oneOf, resumeMs } from './fault.ts';

const waitMsMax = 60_000;
const dataDirectories = ['data', 'data-2'];

/** In all of these cells, brokers have two data directories and consumers read from followers. */
const common = {
  isSurvivable: true,
  isOrderly: true,
  needs: [],
  dataDirectories,
  brokerSettings: { 'replica.selector.class': 'org.apache.kafka.common.replica.RackAwareReplicaSelector' },
} as const;

const idOf = (name: Endpoint): string => name.split('-')[1] as string;

async function growAndShrink(context: FaultContext): Promise<void> {
  const { cluster, note } = context;
  const victim = oneOf(cluster.namesOf('broker'), context);
  const servers = (): string[] => ['--bootstrap-server', cluster.bootstrapServers];
  await cluster.addNode(spareBroker).start();
  note(`${spareBroker} has joined, and the cluster is rebalanced`);
  await cluster.tool('naru', 'rebalance', '--yes', ...servers());
  note(`${victim} is drained`);
  await cluster.tool('naru', 'drain', idOf(victim), '--yes', ...servers());
  await cluster.removeNode(victim);
  await cluster.tool('kafka-cluster.sh', 'unregister', '--id', idOf(victim), ...servers());
  note(`${victim} was removed`);
}

async function replaceCoordinator({ cluster, note, coordinatorLeader }: FaultContext): Promise<void> {
  const node = cluster.addNode(spareCoordinator);
  const file = cluster.coordinatorFile(spareCoordinator);
  const command = (...argv: string[]) => cluster.tool('naru', 'coordinator', ...argv, '--config', file);
  note(await command('add'));
  await node.start();
  const votes = async (): Promise<boolean> => !(await command('status')).includes('non-voter');
  if (!(await waitUntil(votes, waitMsMax))) throw new Error(`${spareCoordinator} did not become a voter`);
  note(await command('remove', idOf(coordinatorLeader)));
  await cluster.removeNode(coordinatorLeader);
}

/** The data directories of a broker, starting with the one that holds the first partition. */
function directoriesOf({ cluster, topic }: FaultContext, broker: Endpoint): [string, string] {
  const [first = '', second = ''] = dataDirectories.map((name) => join(cluster.node(broker).directory, name));
  return existsSync(join(first, `${topic}-0`)) ? [first, second] : [second, first];
}

async function moveDirectories(context: FaultContext): Promise<void> {
  const { cluster, topic } = context;
  const brokers = cluster.namesOf('broker');
  const targets = brokers.map((name) => directoriesOf(context, name)[1]);
  const file = join(cluster.directory, 'moves.json');
  const move = { topic, partition: 0, replicas: brokers.map(idOf).map(Number), log_dirs: targets };
  writeFileSync(file, JSON.stringify({ version: 1, partitions: [move] }));
  const flags = ['--bootstrap-server', cluster.bootstrapServers, '--reassignment-json-file', file];
  await cluster.tool('kafka-reassign-partitions.sh', '--execute', ...flags);
  const haveMoved = (): boolean => targets.every((target) => existsSync(join(target, `${topic}-0`)));
  if (!(await waitUntil(haveMoved, waitMsMax))) throw new Error(`${topic}-0 has not moved to ${targets.join(', ')}`);
}

/** An empty directory takes the place of the data directory, as after `umount --lazy`. */
async function unmountDirectory(context: FaultContext): Promise<void> {
  const { cluster, leader, topic } = context;
  const [directory] = directoriesOf(context, leader);
  renameSync(directory, `${directory}.unmounted`);
  mkdirSync(directory, { recursive: true });
  context.note(directory);
  await holdWithoutExit(context);
  const hasMoved = `broker-${cluster.view.partition(topic, 0)?.leader}` !== leader;
  await cluster.node(leader).stop();
  rmSync(directory, { recursive: true });
  renameSync(`${directory}.unmounted`, directory);
  if (!hasMoved) throw new Error(`${leader} still led ${topic}-0`);
}

/** Changes of the cluster's nodes and data directories, with the commands of an operator. */
export const operationFaults: readonly Fault[] = [
  {
    ...common,
    name: 'grow-and-shrink',
    doc: 'a fourth broker joins, the cluster is rebalanced, and another broker is drained and removed',
    run: growAndShrink,
  },
  {
    ...common,
    name: 'replace-coordinator',
    doc: "a new coordinator replaces the coordinators' leader",
    run: replaceCoordinator,
  },
  {
    ...common,
    name: 'move-directories',
    doc: 'all replicas of a partition move to the other data directory of their brokers',
    run: moveDirectories,
  },
  {
    ...common,
    name: 'unmount-directory',
    doc: 'one of two data directories of a leader is unmounted',
    resumeMs,
    run: unmountDirectory,
  },
  {
    ...common,
    name: 'full-directory',
    doc: 'one of two data directories of a leader is full',
    resumeMs,
    needs: ['mount'],
    run: async (context) => {
      context.diskOf(context.leader).fill();
      await holdWithoutExit(context);
    },
  },
  {
    ...common,
    name: 'recover-coordinators',
    doc: 'all coordinators are killed, two lose their disks, and the third is recovered',
    isSurvivable: false,
    isOrderly: false,
    run: async ({ cluster, coordinatorLeader, coordinatorFollowers: [survivor = '', other = ''], note }) => {
      await Promise.all(cluster.namesOf('coordinator').map((name) => cluster.node(name).kill()));
      for (const name of [coordinatorLeader, other])
        rmSync(join(cluster.node(name).directory, 'data'), { recursive: true });
      note(await cluster.tool('naru', 'coordinator', 'recover', '--config', cluster.coordinatorFile(survivor)));
      await cluster.node(survivor).start();
      const isAdopted = (): boolean =>
        cluster.view.changes.some((change) => change.kind === 'partition' && change.leaderEpoch > epochStep);
      if (!(await waitUntil(isAdopted, waitMsMax))) throw new Error('no leader was elected after the recovery');
    },
  },
];
