import type { Client } from '@naru/client';
import { joinApplication, type Membership, type MembershipOptions } from '../assignment/membership.ts';
import type { ThreadContext } from './thread-context.ts';

/** Joins a thread to its application's group, using the application's settings. */
export function join(
  { topology, settings, thread, directory, runtime }: ThreadContext,
  client: Client,
  tasks: Pick<MembershipOptions, 'offsetSums' | 'report' | 'merges' | 'listener'>,
): Membership {
  const { instanceId, isExactlyOnce } = settings;
  return joinApplication({
    ...settings,
    ...tasks,
    client,
    topology,
    runtime,
    processId: directory.processId,
    endpoint: settings.applicationServer,
    probingRebalanceIntervalMs: settings.probingRebalanceInterval,
    consumer: {
      autoOffsetReset: 'earliest',
      isolationLevel: 'read_committed',
      maxPollRecords: 1_000,
      ...settings.consumer,
      ...(isExactlyOnce ? { isolationLevel: 'read_committed' } : {}),
      groupInstanceId: instanceId === undefined || thread === 1 ? instanceId : `${instanceId}-thread-${thread}`,
    },
  });
}
