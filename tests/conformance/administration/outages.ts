import { apis } from '@naru/kafka-protocol';
import { Dice } from '../../schema-registry/oracle/dice.ts';
import type { Cluster, Scenario } from './clusters.ts';
import { brokerSettings } from './connection.ts';
import { brokerIds, ReplicaSequence } from './replica-sequence.ts';
import { Session, type Transcripts } from './session.ts';

const sequencesCount = 6;
const actionsPerPhase = 6;

/** Leaders change only when a sequence causes it, and Kafka's followers react at once. */
const settings = {
  ...brokerSettings,
  'offsets.topic.replication.factor': '3',
  'transaction.state.log.replication.factor': '3',
  'auto.leader.rebalance.enable': 'false',
  'broker.session.timeout.ms': '6000',
  'broker.heartbeat.interval.ms': '300',
  'replica.fetch.backoff.ms': '50',
  'replica.fetch.wait.max.ms': '100',
};

/** One of three brokers is stopped, and another is killed. Restarts are expensive, so all sequences share them. */
export function outages(seed: number): Scenario {
  return { nodes: brokerIds.length, settings, run: (cluster) => run(cluster, seed) };
}

async function run(cluster: Cluster, seed: number): Promise<Transcripts> {
  const dice = new Dice(`outages ${seed}`);
  const session = new Session(cluster, 'brokers');
  const sequences = Array.from({ length: sequencesCount }, (_, i) => new ReplicaSequence(cluster, String(seed + i)));
  const phase = async (): Promise<void> => {
    await describeBrokers(session);
    for (const sequence of sequences) await sequence.advance(actionsPerPhase);
  };
  await describeBrokers(session);
  await session.awaitCoordinators();
  for (const sequence of sequences) await sequence.begin();
  await phase();
  const changes = dice.shuffled(['stop', 'kill'] as const);
  const unregistered = dice.pick(changes);
  const victims = dice.shuffled(brokerIds);
  for (const change of changes) {
    const brokerId = victims.pop()!;
    await cluster.change(brokerId, change);
    await phase();
    await session.send(apis.unregisterBroker, { brokerId: change === unregistered ? brokerId : 9 });
    await describeBrokers(session);
    await cluster.change(brokerId, 'start');
    await phase();
  }
  return { brokers: session.exchanges, ...Object.fromEntries(sequences.map((one) => [one.id, one.exchanges])) };
}

/** First waits until the brokers know which of them are running, and the internal topics are in sync on those. */
async function describeBrokers(session: Session): Promise<void> {
  const areRunning = (ids: readonly number[]): boolean => ids.toSorted().join() === session.brokers.join();
  for (const broker of session.brokers) {
    await session.until(
      apis.metadata,
      { topics: null },
      ({ brokers, topics }) =>
        areRunning(brokers.map(({ nodeId }) => nodeId)) &&
        topics.every(({ isInternal, partitions }) => !isInternal || areRunning(partitions[0]!.isrNodes)),
      broker,
    );
  }
  await session.settle();
  for (const broker of session.brokers) {
    for (const includeFencedBrokers of [false, true]) {
      const request = { includeClusterAuthorizedOperations: false, includeFencedBrokers };
      await session.send(apis.describeCluster, request, { broker, user: 'alice' });
    }
  }
}
