import { TurnScheduler, workersOf } from '@naru/runtime';
import { CostlyPatterns } from '../groups/coordinator/costly-patterns.ts';
import type { ProducerIds } from '../metadata/producer-ids.ts';
import type { GroupDependencies } from '../requests/groups/group-dependencies.ts';
import type { TransactionDependencies } from '../requests/transactions/transaction-dependencies.ts';
import { joinTransaction, type TransactionPeer } from '../requests/transactions/transaction-peer.ts';
import { MarkerSender } from '../transactions/coordinator/marker-sender.ts';
import { TransactionCoordinator } from '../transactions/coordinator/transaction-coordinator.ts';
import { transactionsTopic } from '../transactions/coordinator/transactions-topic.ts';
import { MarkerWriter } from '../transactions/partitions/marker-writer.ts';
import { TransactionLinks } from '../transactions/partitions/transaction-links.ts';
import type { BrokerContext } from './broker-context.ts';
import type { Cluster } from './cluster.ts';
import type { Control } from './controller.ts';
import { lookUpCoordinators } from './internal-topics.ts';
import type { Replication } from './replication.ts';

export interface Transactions extends TransactionDependencies {
  readonly peer: TransactionPeer;
  readonly sender: MarkerSender;
}

export interface TransactionParts {
  readonly cluster: Cluster;
  readonly replication: Replication;
  readonly control: Control;
  readonly producerIds: ProducerIds;
  readonly groups: GroupDependencies;
}

/**
 * Creates the coordinator of the transactions whose partitions of `__transaction_state` this broker leads, and the
 * parts that partition leaders need for transactions.
 */
export function coordinateTransactions(
  context: BrokerContext,
  { cluster, replication, control, producerIds, groups }: TransactionParts,
): Transactions {
  const { config, runtime, logger, parts } = context;
  const { clock, timers } = runtime;
  const { replicas, peers, deadlines, turnEnd, witnesses, leaders } = replication;
  const { publisher } = cluster;
  const brokerId = config['broker.id'];
  const markers = new MarkerWriter(replicas, groups.coordinator.offsetMarkers, new TurnScheduler(runtime));
  const shared = { brokerId, publisher, peers, timers, turnEnd, clock, logger, leaders };
  const sender = new MarkerSender({ ...shared, writeHere: markers.write });
  const coordinator = new TransactionCoordinator({
    ...shared,
    clock,
    agreedMs: () => witnesses.agreedMs(),
    replicas,
    memory: context.memory,
    settings: {
      timeoutMsMax: config['transaction.max.timeout.ms'],
      expirationMs: config['transactional.id.expiration.ms'],
      timeoutCheckMs: config['transaction.abort.timed.out.transaction.cleanup.interval.ms'],
    },
    deadlines,
    newProducerId: () => producerIds.next(),
    writeMarkers: (prepared, signal) => sender.write(prepared, signal),
  });
  parts.started('transactions', () => coordinator.close());
  const topic = {
    name: transactionsTopic,
    partitions: config['transaction.state.log.num.partitions'],
    replicationFactor: config['transaction.state.log.replication.factor'],
    isFactorGiven: config.isTransactionsFactorGiven,
    segmentBytes: config['transaction.state.log.segment.bytes'],
    configs: { 'min.insync.replicas': String(config['transaction.state.log.min.isr']) },
  };
  const lookup = lookUpCoordinators(context, cluster, control, topic);
  const peer: TransactionPeer = {
    joinTransaction: (request) => joinTransaction(coordinator, request),
    writeMarkers: markers.write,
  };
  const links = new TransactionLinks({ ...shared, joinHere: peer.joinTransaction });
  return { coordinator, lookup, links, markers, sender, peer, patterns: new CostlyPatterns(workersOf(runtime)) };
}
