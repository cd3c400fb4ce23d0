import type { Metrics } from '@naru/observability';
import type { Rpc } from '@naru/rpc';
import { longWorkOf } from '@naru/runtime';
import type { ProcessLoad } from '@naru/service-process';
import type { ListenerSet } from '../../listeners/listener-set.ts';
import type { DataDisks } from '../../log/directories/data-disks.ts';
import type { LogManager } from '../../log/log-manager.ts';
import type { GroupDependencies } from '../../requests/groups/group-dependencies.ts';
import type { ShareLeader } from '../../shares/share-leader.ts';
import type { BrokerContext } from '../../start/broker-context.ts';
import type { Cluster } from '../../start/cluster.ts';
import type { Control } from '../../start/controller.ts';
import type { Replication } from '../../start/replication.ts';
import type { ClientResources } from '../../start/requests.ts';
import type { Transactions } from '../../start/transactions.ts';
import type { BrokerHealth } from '../broker-conditions.ts';
import {
  registerCleanerMetrics,
  registerConnectionMetrics,
  registerDiskMetrics,
  registerJournalMetrics,
  registerReplicaMetrics,
} from './broker-metrics.ts';
import { registerClusterMetrics } from './cluster-metrics.ts';
import { registerDirectoryMetrics } from './directory-metrics.ts';
import { EndOffsets } from './end-offsets.ts';
import { registerGroupMetrics } from './group-metrics.ts';
import { registerPartitionMetrics } from './partition-metrics.ts';
import { registerQuotaMetrics } from './quota-metrics.ts';
import { registerRequestMetrics } from './request-metrics.ts';
import { registerShareMetrics } from './share-metrics.ts';
import { registerTopicMetrics } from './topic-metrics.ts';
import { registerTransactionMetrics } from './transaction-metrics.ts';

/** The parts of a running broker that its metrics describe. */
export interface MeasuredParts {
  readonly cluster: Cluster;
  readonly replication: Replication;
  readonly control: Control;
  readonly groups: GroupDependencies;
  readonly transactions: Transactions;
  readonly shares: ShareLeader;
  readonly rpc: Rpc;
  readonly logs: LogManager;
  readonly disk: DataDisks;
  readonly listeners: ListenerSet;
  readonly front: ClientResources;
}

/** Kafka's numbers for the broker states. */
const stateOf = { starting: 1, recovery: 2, running: 3, leaving: 6, stopping: 7 } as const;

export function registerBrokerState(metrics: Metrics, health: BrokerHealth): void {
  metrics.gauge(
    'kafka.server:type=KafkaServer,name=BrokerState',
    '1 starting, 2 recovering its logs, 3 running, 6 in controlled shutdown, 7 stopping',
    () => stateOf[health.phase],
  );
}

export function registerMetrics(context: BrokerContext, parts: MeasuredParts): void {
  const { metrics, requests, config, logger, load } = context;
  const { publisher } = parts.cluster;
  const { replicas } = parts.replication;
  const { controller } = parts.control;
  const isController = (): boolean => controller.term !== undefined;
  const sources = { replicas, publisher, isController };
  const scheduler = longWorkOf(context.runtime);
  metrics.scheduler = scheduler;
  registerReplicaMetrics(metrics, sources);
  registerDiskMetrics(metrics, parts.disk, replicas);
  registerDirectoryMetrics(metrics, parts.disk, parts.logs);
  registerJournalMetrics(metrics, parts.logs.directories);
  registerCleanerMetrics(metrics, parts.logs.cleanerCounts);
  registerConnectionMetrics(metrics, parts.listeners, parts.front.budget);
  registerQuotaMetrics(metrics, parts.front.quotas);
  if (load !== undefined) registerIdleShares(metrics, load);
  registerRequestMetrics(metrics, requests);
  registerTopicMetrics(metrics, replicas.traffic);
  registerPartitionMetrics(metrics, sources);
  registerTransactionMetrics(metrics, {
    replicas,
    coordinator: parts.transactions.coordinator,
    sender: parts.transactions.sender,
    clock: context.runtime.clock,
    timeoutMsMax: config['transaction.max.timeout.ms'],
  });
  registerClusterMetrics(metrics, publisher, isController);
  const interBrokerListener = config.listening.interBroker;
  const ends = new EndOffsets({ replicas, publisher, rpc: parts.rpc, scheduler, interBrokerListener, logger });
  registerGroupMetrics(metrics, parts.groups.coordinator, ends, publisher);
  registerShareMetrics(metrics, parts.shares);
}

/** Network and handlers share one event loop, so they are idle at the same time. */
function registerIdleShares(metrics: Metrics, { idleShare }: ProcessLoad): void {
  const help = 'Idle share of the event loop in the last minute, 0 to 1';
  metrics.gauge(
    'kafka.server:type=KafkaRequestHandlerPool,name=RequestHandlerAvgIdlePercent:OneMinuteRate',
    help,
    idleShare,
  );
  metrics.gauge('kafka.network:type=SocketServer,name=NetworkProcessorAvgIdlePercent', help, idleShare);
}
