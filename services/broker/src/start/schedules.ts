import { logConfigOf } from '../config/log-config-reader.ts';
import { schedulesTopic, schedulesTopicConfig } from '../metadata/schedules-topic.ts';
import { reportSchedules } from '../observability/schedule-reports.ts';
import { ScheduleClock } from '../schedules/schedule-clock.ts';
import { ScheduleCoordinator } from '../schedules/schedule-coordinator.ts';
import type { ClientRules } from './authorizer.ts';
import type { BrokerContext } from './broker-context.ts';
import { lookUpCoordinators } from './internal-topics.ts';
import type { TransactionParts } from './transactions.ts';

/** Creates the coordinator of scheduled records. It does nothing until a client schedules the first one. */
export function coordinateSchedules(
  context: BrokerContext,
  { cluster, replication, control, producerIds }: TransactionParts,
  rules: ClientRules,
): ScheduleCoordinator {
  const { config, dynamic, runtime, logger, memory, parts } = context;
  const { replicas, leaders, peers, deadlines, turnEnd, witnesses } = replication;
  const lookup = lookUpCoordinators(context, cluster, control, {
    name: schedulesTopic,
    partitions: 0,
    replicationFactor: config['offsets.topic.replication.factor'],
    isFactorGiven: config.isOffsetsFactorGiven,
    segmentBytes: 100 * 1024 * 1024,
    configs: {
      'min.insync.replicas': String(config['transaction.state.log.min.isr']),
      ...schedulesTopicConfig,
    },
  });
  const coordinator = new ScheduleCoordinator(
    {
      ...rules,
      brokerId: config['broker.id'],
      clock: runtime.clock,
      time: new ScheduleClock(witnesses),
      timers: runtime.timers,
      deadlines,
      turnEnd,
      logger,
      publisher: cluster.publisher,
      replicas,
      leaders,
      peers,
      memory,
      configOf: (topic) => logConfigOf(dynamic.topicDefaults, topic.config, logger),
      newProducerId: () => producerIds.next(),
      counts: { delivering: 0, delivered: 0 },
    },
    lookup,
  );
  parts.started('scheduled records', () => coordinator.shards.close());
  reportSchedules(context, coordinator);
  return coordinator;
}
