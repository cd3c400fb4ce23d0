import type { CoordinatorReach } from '@naru/coordinator-client';
import { type ConditionName, Conditions, type ConditionsOptions, conditionTableOf } from '@naru/observability';
import type { Clock, TurnScheduler } from '@naru/runtime';
import { groupBy } from '@naru/runtime';
import { durationText } from '@naru/runtime/units';
import type { Controller } from '../controller/controller.ts';
import { compareLogs } from '../controller/core/log-comparison.ts';
import type { DataDisks } from '../log/directories/data-disks.ts';
import type { LogName } from '../log/log-manager-options.ts';
import { type LogStatus, reportedLog } from '../metadata/log-status.ts';
import type { ClusterMembership } from '../metadata/membership.ts';
import {
  hasDirectoryOf,
  type MetadataImage,
  type PartitionImage,
  type TopicImage,
} from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { noLeader } from '../metadata/partition-state.ts';
import type { HostedPartition } from '../replication/hosted-partition.ts';
import type { EndGate } from '../replication/removal/end-gate.ts';
import type { RemovalGate } from '../replication/removal/removal-gate.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import { lastOf, list, shown } from './conditions/condition-text.ts';
import { heldRetention } from './conditions/held-retention.ts';
import { replicaSurvey } from './conditions/replica-survey.ts';

type BrokerConditionName = ConditionName<'broker'>;

/** A startup or shutdown step that takes longer than this is reported. */
const stepMsMax = 5_000;

/** Kafka's BrokerState. In `leaving`, other brokers are taking over the partitions that this broker leads. */
export type BrokerPhase = 'starting' | 'recovery' | 'running' | 'leaving' | 'stopping';

/** The current activity of a broker during startup or shutdown. */
interface Step {
  readonly name: 'start-slow' | 'stop-slow';
  readonly text: string | (() => string);
  readonly sinceMs: number;
}

/**
 * Reports the conditions of a broker. Each part is watched as soon as it exists, because most startup delays occur
 * before the last part is created.
 */
export class BrokerHealth {
  readonly conditions: Conditions<BrokerConditionName>;
  readonly #clock: Clock;
  #step: Step | undefined;
  phase: BrokerPhase = 'starting';

  constructor(options: ConditionsOptions & { readonly clock: Clock }) {
    this.conditions = new Conditions<BrokerConditionName>(conditionTableOf('broker'), options);
    this.#clock = options.clock;
    for (const name of ['start-slow', 'stop-slow'] as const) {
      this.conditions.watch(name, { trouble: () => this.#slowStep(name) });
    }
  }

  /** `text` describes the broker's activity, or is undefined when the step is complete. */
  begin(name: Step['name'], text: Step['text'] | undefined): void {
    this.#step = text === undefined ? undefined : { name, text, sinceMs: this.#clock.monotonicMs() };
  }

  watchCoordinators(reach: CoordinatorReach): void {
    this.conditions.watch('coordinators-unreachable', { trouble: () => reach.trouble });
  }

  watchDisk(disks: DataDisks): void {
    const joined = (texts: readonly (string | undefined)[]): string | undefined =>
      texts.filter(Boolean).join('; ') || undefined;
    const isAnyUsable = (): boolean => disks.online.some((disk) => !disk.isFull && disk.slowness === undefined);
    this.conditions.watch('disk-full', {
      trouble: () => (isAnyUsable() ? undefined : joined(disks.online.map((disk) => disk.fullness))),
      over: () => `the disk has free space again: ${joined(disks.online.map((disk) => disk.room))}`,
    });
    this.conditions.watch('disk-hangs', {
      trouble: () => (isAnyUsable() ? undefined : joined(disks.online.map((disk) => disk.slowness))),
    });
    this.conditions.watch('directory-unusable', {
      trouble: () =>
        joined([
          ...disks.guards.map(
            ({ path, failure }) =>
              failure &&
              `the data directory ${path} and its replicas are offline (${failure}); mount, repair or replace its disk, and restart the broker`,
          ),
          ...(isAnyUsable() ? disks.online.map((disk) => disk.fullness ?? disk.slowness) : []),
        ]),
    });
  }

  watchMembership(membership: ClusterMembership): void {
    this.conditions.watch('maintenance', {
      trouble: () => (membership.inMaintenance ? inMaintenance : undefined),
    });
    this.watchRegistration(() => membership.registrationError);
  }

  watchRegistration(lastError: () => Error | undefined): void {
    this.conditions.watch('not-registered', {
      trouble: () => {
        const error = lastError();
        return error && `cannot register: ${error.message}; retrying`;
      },
    });
  }

  watchReplicas(replicas: ReplicaManager, publisher: MetadataPublisher, scheduler: TurnScheduler): void {
    this.conditions.watch('leader-unreachable', { trouble: () => unreachableLeaders(replicas) });
    const troubled = replicaSurvey(replicas, scheduler);
    const damaged = lastOf(damagedLogs);
    const under = lastOf((hosted: readonly HostedPartition[]) => underMinIsr(hosted, publisher.image));
    this.conditions.watch('log-damaged', { trouble: () => damaged(troubled()) });
    this.conditions.watch('under-min-isr', { trouble: () => under(troubled()) });
  }

  watchGate(gate: RemovalGate): void {
    this.conditions.watch('truncation-refused', { trouble: () => refusedTruncations(gate.end) });
    this.conditions.watch('removal-withheld', { trouble: () => withheldRemovals(gate) });
    this.conditions.watch('retention-held', heldRetention(gate));
  }

  watchCluster(membership: ClusterMembership, publisher: MetadataPublisher, controller: Controller): void {
    this.conditions.watch('controller-missing', {
      trouble: () => (membership.self === undefined ? undefined : missingController(publisher.image)),
    });
    // Only the controller reports this, for the whole cluster.
    const leaderless = lastOf(leaderlessPartitions);
    this.conditions.watch('partitions-without-leader', {
      trouble: () => (controller.term === undefined ? undefined : leaderless(publisher.image)),
    });
  }

  #slowStep(name: Step['name']): string | undefined {
    const step = this.#step;
    if (step?.name !== name) return undefined;
    const tookMs = this.#clock.monotonicMs() - step.sinceMs;
    const text = typeof step.text === 'string' ? step.text : step.text();
    return tookMs < stepMsMax ? undefined : `${text}, for ${durationText(tookMs)} so far`;
  }
}

const inMaintenance =
  'this broker is in maintenance mode, and other brokers lead its partitions; DELETE /v1/maintenance or a restart ends it';

function unreachableLeaders(replicas: ReplicaManager): string | undefined {
  const leaders = [...replicas.unreachableLeaders].map(([id, { address, error }]) => {
    return `broker ${id} at ${address.host}:${address.port} (its advertised address): ${error.message}`;
  });
  return leaders.length === 0 ? undefined : `cannot fetch from ${leaders.join('; ')}`;
}

function damagedLogs(hosted: readonly HostedPartition[]): string | undefined {
  const damaged = hosted.filter((each) => each.isDamaged);
  if (damaged.length === 0) return undefined;
  const leaderless = damaged.filter(({ lossCount }) => lossCount !== undefined);
  const names = shown(damaged.map(({ identity }) => nameOf(identity)));
  if (leaderless.length === 0)
    return `the log of ${names} is damaged; it will be fetched again once an intact replica is the leader`;
  const losses = shown(leaderless.map(({ identity, lossCount }) => `${lossCount} of ${nameOf(identity)}`));
  const total = leaderless.reduce((sum, { lossCount = 0 }) => sum + lossCount, 0);
  const { file, reason, isStateLost } = leaderless[0]?.damage ?? {};
  const acceptance = isStateLost ? 'accepts any segments in that directory and ' : '';
  return `the log of ${names} is damaged, and no intact replica leads: ${file}: ${reason}; an unclean election of this broker ${acceptance}drops at most ${total} records (${losses})`;
}

function withheldRemovals({ withheld }: RemovalGate): string | undefined {
  const byReason = groupBy(withheld, ([, { reason }]) => reason);
  const texts = [...byReason].map(([reason, logs]) => `${shown(logs.map(([log]) => nameOf(log)))} (${reason})`);
  return texts.length === 0 ? undefined : `this broker keeps records of ${shown(texts)}`;
}

function nameOf({ topic, partition }: LogName): string {
  return `${topic}-${partition}`;
}

function refusedTruncations({ refusing }: EndGate): string | undefined {
  if (refusing.length === 0) return undefined;
  const names = shown(refusing.map(({ topic, partition }) => `${topic}-${partition}`));
  return `the leader of ${names} lacks committed records; this broker keeps them until the controller replaces the leader`;
}

function underMinIsr(hosted: readonly HostedPartition[], image: MetadataImage): string | undefined {
  const under = hosted.filter(({ partition }) => partition?.state.leader?.isUnderMinInSync);
  const textOf = ({ identity }: HostedPartition): string => {
    const known = image.topics.get(identity.topic)?.partitions[identity.partition];
    const inSync = known?.state?.isr.map((member) => member.brokerId) ?? [];
    const missing = known?.replicas.filter((id) => !inSync.includes(id)) ?? [];
    return `${identity.topic}-${identity.partition} (not in sync: ${list('broker', missing)})`;
  };
  if (under.length === 0) return undefined;
  return `writes with acks=all are rejected, because fewer than min.insync.replicas replicas are in sync: ${shown(under, textOf)}`;
}

function missingController({ controllerId, brokers }: MetadataImage): string | undefined {
  if (brokers.has(controllerId)) return undefined;
  return 'there is no controller: until one is elected, no topic is created and no leader replaced';
}

function leaderlessPartitions(image: MetadataImage): string | undefined {
  const leaderless: (readonly [TopicImage, number])[] = [];
  for (const [, topic] of image.topics) {
    for (const [index, { state }] of topic.partitions.entries()) {
      if (state?.leader === noLeader) leaderless.push([topic, index]);
    }
  }
  if (leaderless.length === 0) return undefined;
  const names = shown(leaderless, ([topic, index]) => `${topic.name}-${index} ${causeOf(image, topic, index)}`);
  const overrides = new Set(
    leaderless.map(([topic, index]) => overrideFor(image, topic.partitions[index] as PartitionImage)),
  );
  return `${leaderless.length === 1 ? 'a partition has' : `${leaderless.length} partitions have`} no leader and cannot be used: ${names}; ${[...overrides].join('; ')}`;
}

/** An election needs a running replica. */
function overrideFor({ brokers }: MetadataImage, { replicas }: PartitionImage): string {
  return replicas.some((id) => brokers.has(id)) ? electionOverride : drainOverride;
}

const drainOverride =
  "if no broker of a partition will return, 'naru drain' with their ids saves the other partitions, and prints the command that gives up the lost ones";

const electionOverride =
  'if a broker will not return, kafka-leader-election.sh --election-type unclean elects the best available replica, which may lack acknowledged records';

const futureEpoch =
  "ends in a leader epoch that the partition has not reached, so it is corrupt, or the coordinators were restored without 'naru coordinator recover'";

/** The brokers that must return before a leader can be elected. */
function causeOf(image: MetadataImage, topic: TopicImage, index: number): string {
  const partitionImage = topic.partitions[index] as PartitionImage;
  const { state, replicas } = partitionImage;
  const { brokers } = image;
  const members = [...(state?.isr ?? []), ...(state?.elr ?? [])];
  const leaderEpoch = state?.leaderEpoch ?? -1;
  const compared = { topicId: topic.id, partition: index, partitionImage, leaderEpoch, members, minIsr: 1 };
  const { best, absent, corrupt } = compareLogs(image, compared);
  const purpose = best[0] === undefined ? '' : `, to compare logs with broker ${best[0].brokerId}`;
  const statusAt = (id: number): LogStatus => reportedLog(brokers.get(id), topic.id, index).status;
  const offline = replicas.filter((id) => statusAt(id) === 'offline');
  const stopped = absent.filter((id) => !offline.includes(id));
  if (stopped.length > 0) return `(waits for ${list('broker', stopped)}${purpose})`;
  if (corrupt.length > 0) return `(the log on ${list('broker', corrupt)} ${futureEpoch})`;
  if (offline.length > 0) return `(its data directory is offline on ${list('broker', offline)})`;
  const damaged = replicas.filter((id) => statusAt(id) !== 'intact');
  if (damaged.length > 0) return `(the log is damaged on ${list('broker', damaged)})`;
  const moved = members.filter((member) => !hasDirectoryOf(image, member)).map(({ brokerId }) => brokerId);
  return moved.length > 0
    ? `(its records are in a former data directory of ${list('broker', moved)}: mount that disk, or restore log.dirs)`
    : `(replicas on ${list('broker', replicas)})`;
}
