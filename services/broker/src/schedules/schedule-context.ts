import type { Logger } from '@naru/observability';
import type { scheduleState } from '@naru/rpc';
import type { Clock, Deadlines, Timers, TurnEnd } from '@naru/runtime';
import type { LogConfig } from '../log/log-config.ts';
import type { MemoryBudget } from '../memory/budget.ts';
import type { TopicImage } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { LeaderConfirmation } from '../replication/leader-confirmation.ts';
import type { PeerChannels } from '../replication/peer-channels.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { Caller } from '../security/caller.ts';
import type { ClientQuotas } from '../security/quotas/client-quotas.ts';
import type { Shard } from '../state-topics/shards.ts';
import type { WriteOutcome } from '../state-topics/write-queue.ts';
import type { Entry } from './core/schedule-index.ts';
import type { Found, ScheduleRecord } from './core/stored-records.ts';
import type { ScheduleClock } from './schedule-clock.ts';

/** The parts of the broker that scheduled records use. */
export interface ScheduleContext {
  readonly brokerId: number;
  readonly clock: Clock;
  readonly time: ScheduleClock;
  readonly timers: Timers;
  readonly deadlines: Deadlines;
  readonly turnEnd: TurnEnd;
  readonly logger: Logger;
  readonly publisher: MetadataPublisher;
  readonly replicas: ReplicaManager;
  readonly leaders: LeaderConfirmation;
  readonly peers: PeerChannels;
  readonly memory: MemoryBudget;
  readonly authorizer: Authorizer;
  readonly quotas: ClientQuotas;
  readonly configOf: (topic: TopicImage) => LogConfig;
  readonly newProducerId: () => Promise<number>;
  /** The partitions to which this broker is delivering, and the records that it has delivered. */
  readonly counts: { delivering: number; delivered: number };
}

/** The parts of `ScheduleShard` that its background work uses. */
export interface ScheduleStore extends Shard {
  readonly context: ScheduleContext;
  read(entries: readonly Entry[]): Promise<ReadonlyMap<Entry, Found>>;
  append(records: readonly ScheduleRecord[]): boolean;
  committed(): Promise<WriteOutcome>;
}

export type Owner = Caller & scheduleState.ScheduleOwner;

export function ownerOf({ principal, host, listener, clientId = '', isDelegated }: Caller): Owner {
  // A user of the console must not later be taken for a broker because of the listener.
  return { principal, host, listener: isDelegated ? '' : listener, clientId };
}
