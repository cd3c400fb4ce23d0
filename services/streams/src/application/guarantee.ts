import { ConfigError } from '@naru/client';
import type { Topology } from '../topology/topology.ts';
import { taskGroups } from './plan.ts';
import { type Settings, transactionalCommitMs } from './settings.ts';

/** Completes a sentence in an error that would not occur without transactions. */
export const withoutTransactions =
  "set processingGuarantee: 'at_least_once', with which a store can count a record twice after a failure";

/**
 * Chooses exactly-once for a topology whose stores would otherwise count a repeated record again, because their
 * changelog or the repartition topic before them has kept its first effect.
 */
export function withDefaultGuarantee(settings: Settings, topology: Topology): Settings {
  const isStateful = taskGroups(topology, settings.applicationId).some(
    ({ changelogs, stores, repartitionSources }) =>
      changelogs.length > 0 || (stores.length > 0 && repartitionSources.length > 0),
  );
  if (settings.processingGuarantee !== undefined || !isStateful) return settings;
  const { consumer, producer, commitInterval } = settings;
  const conflict =
    (String(producer.enableIdempotence).toLowerCase() === 'false' && 'enable.idempotence=false') ||
    (consumer.isolationLevel === 'read_uncommitted' && 'isolation.level=read_uncommitted');
  if (conflict)
    throw new ConfigError(
      `${conflict} conflicts with exactly_once_v2, the default for a topology with stores: remove the setting, or ` +
        withoutTransactions,
    );
  // Only commits publish results, which an interval that was not chosen for transactions must not hold back.
  return {
    ...settings,
    isExactlyOnce: true,
    commitInterval: Math.min(commitInterval, transactionalCommitMs.usual),
    backlogCommitInterval: Math.min(commitInterval, transactionalCommitMs.inBacklog),
  };
}
