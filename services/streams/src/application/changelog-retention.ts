import {
  type Admin,
  AuthorizationError,
  type ClientLogger,
  ConfigError,
  UnknownTopicOrPartitionError,
} from '@naru/client';
import type { Topology } from '../topology/topology.ts';
import { taskGroups } from './plan.ts';

/**
 * Removes the time limit from the changelogs whose records the tasks delete. With the limit that Java and releases
 * before 0.10.0 give them, the brokers would delete the open windows of an application that is stopped or lags.
 */
export async function keepOpenWindows(
  admin: Admin,
  topology: Topology,
  applicationId: string,
  existing: ReadonlyMap<string, number>,
  logger: ClientLogger,
): Promise<void> {
  const resources = taskGroups(topology, applicationId)
    .flatMap(({ changelogs }) => changelogs)
    .filter(({ topic, isSource, retentionMs }) => retentionMs !== undefined && !isSource && existing.has(topic))
    .map(({ topic }) => ({ type: 'topic', name: topic }) as const);
  if (resources.length === 0) return;
  try {
    const described = await admin.describeConfigs(resources).settled();
    // A broker may not know yet of a topic that was just created without the limit.
    for (const { error } of described)
      if (error !== undefined && !(error instanceof UnknownTopicOrPartitionError)) throw error;
    const limited = described.filter(({ entries }) =>
      entries.some(({ name, value }) => name === 'retention.ms' && value !== '-1'),
    );
    if (limited.length === 0) return;
    await admin.incrementalAlterConfigs(limited.map(({ resource }) => ({ resource, set: { 'retention.ms': -1 } })));
    logger.info({ topics: limited.map(({ resource }) => resource.name) }, 'set retention.ms=-1 on changelogs');
  } catch (cause) {
    if (!(cause instanceof AuthorizationError)) throw cause;
    throw new ConfigError(
      `the brokers would delete open windows unless ${resources.map(({ name }) => name).join(', ')} have ` +
        'retention.ms=-1. Grant AlterConfigs on these topics, or set that value and grant DescribeConfigs',
      { cause },
    );
  }
}
