import type { BrokerConfig } from '../config/broker-config.ts';
import { dynamicConfigDefinition } from '../config/dynamic-config.ts';
import { Controller, type ControllerOptions } from '../controller/controller.ts';
import { groupsTopic } from '../controller/core/topic-name.ts';
import { ControllerForwarder } from '../controller/forwarder.ts';
import { logConfigDefinition } from '../log/log-config.ts';
import { schedulesTopic } from '../metadata/schedules-topic.ts';
import type { PeerChannels } from '../replication/peer-channels.ts';
import { transactionsTopic } from '../transactions/coordinator/transactions-topic.ts';
import type { BrokerContext } from './broker-context.ts';
import type { Cluster } from './cluster.ts';

export interface Control {
  readonly controller: Controller;
  readonly forwarder: ControllerForwarder;
}

/**
 * Creates this broker's controller and the forwarder to the active controller. `joinCluster` starts the first election.
 */
export function prepareController(
  context: BrokerContext,
  { publisher, membership }: Cluster,
  peers: PeerChannels,
): Control {
  const { runtime, config, logger, metrics, health, parts } = context;
  const { timers, clock, random } = runtime;
  const controller = new Controller({
    publisher,
    membership,
    topicConfig: logConfigDefinition,
    dynamicConfig: dynamicConfigDefinition,
    settings: {
      ...controllerSettings(config),
      topicDefaults: () => context.dynamic.topicDefaults,
      get minInsyncReplicas() {
        return config['min.insync.replicas'] ?? context.dynamic.minIsrOfUpgrade;
      },
    },
    timers,
    clock,
    random,
    logger,
    metrics,
  });
  health.watchCluster(membership, publisher, controller);
  const forwarder = new ControllerForwarder({ peers, publisher, controller, timers, clock, logger });
  parts.started('forwarder', () => forwarder.close());
  return { controller, forwarder };
}

export function controllerSettings(config: BrokerConfig): ControllerOptions['settings'] {
  return {
    numPartitions: config['num.partitions'],
    defaultReplicationFactor: config['default.replication.factor'],
    internalFactors: new Map([
      [groupsTopic, config['offsets.topic.replication.factor']],
      [transactionsTopic, config['transaction.state.log.replication.factor']],
      [schedulesTopic, config['offsets.topic.replication.factor']],
    ]),
    minInsyncReplicas: config['min.insync.replicas'],
    uncleanLeaderElection: config['unclean.leader.election.enable'],
    deleteTopicEnable: config['delete.topic.enable'],
    autoLeaderRebalance: config['auto.leader.rebalance.enable'],
    leaderImbalancePercentage: config['leader.imbalance.per.broker.percentage'],
    leaderImbalanceCheckIntervalMs: config['leader.imbalance.check.interval.seconds'] * 1_000,
  };
}
