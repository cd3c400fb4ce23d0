import { peerMethods, RpcError, type shareState } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import { budgetOf } from '../../log/directories/space-budget.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { supports } from '../../metadata/features.ts';
import { impairmentsOfReplica, isFailed } from '../../metadata/impairments.ts';
import { noLeader } from '../../metadata/partition-state.ts';
import { replicaKey } from '../../metadata/znode-codecs.ts';
import { witnessTimeoutMs } from './cleanup-witnesses.ts';
import type { GateContext, GateOptions } from './gate-context.ts';
import { wholeSegmentsEnd } from './tier-gate.ts';

export interface HeldEnd {
  /** The records below this offset may be deleted. */
  readonly end: number;
  /** The jobs for which expired records stay, the earliest first. */
  readonly holds: readonly shareState.JobHold[];
  /** Why records stay although no job is known among them. */
  readonly doubt: string | undefined;
}

/** What the group coordinators have said about one topic. */
interface Survey {
  readonly byPartition: ReadonlyMap<number, readonly shareState.JobHold[]>;
  /** Some groups have no coordinator that responds. */
  readonly hasSilent: boolean;
  /** Some groups have a coordinator of a release that cannot be asked. */
  readonly hasOlder: boolean;
}

const callTimeoutMs = 3_000;
/** The partitions of a topic share a survey, and a coordinator that has failed is left alone, for this long. */
const validMs = 1_000;

const silentCoordinator =
  'they may be jobs of a share group, and a partition of __consumer_offsets does not respond; repair it, or set retention.ms of the topic';
const olderCoordinator =
  'they may be jobs of a share group whose coordinator runs an earlier release; complete the upgrade, or set retention.ms of the topic';

/**
 * Keeps a retention that nobody has set from deleting the jobs of share groups. It asks the coordinators for the stored
 * progress, so the answer depends neither on members nor on a leader. Nothing is asked before records have expired.
 */
export class JobHolds {
  readonly #context: GateContext;
  readonly #options: GateOptions;
  /** By topic id. */
  readonly #surveys = new Map<string, { readonly survey: Survey; readonly untilMs: number }>();
  /** By broker id. */
  readonly #failedUntilMs = new Map<number, number>();
  /** The monotonic time since which every survey for these records has lacked a coordinator. */
  readonly #doubts = new WeakMap<PartitionLog, { readonly start: number; readonly sinceMs: number }>();

  constructor(context: GateContext) {
    this.#context = context;
    this.#options = context.options;
  }

  /** Lowers the end of the expired records to the first job that must stay. */
  async limit(
    log: PartitionLog,
    expiredEnd: number,
    { nowMs, retentionMs }: { readonly nowMs: number; readonly retentionMs: number },
  ): Promise<HeldEnd> {
    const { byPartition, hasSilent, hasOlder } = await this.#surveyOf(log.topicId, Math.floor(nowMs - retentionMs));
    const all = (byPartition.get(log.partition) ?? []).filter(({ offset }) => offset < expiredEnd);
    // No group can have had a member while it had no coordinator.
    const areSilentAbandoned = this.#silenceMs(log, hasSilent) > retentionMs;
    // A tiered log frees its disk without a loss.
    const isOffloaded = log.config['remote.storage.enable'] && !log.config['remote.log.copy.disable'];
    const isHeld = all.length > 0 || hasSilent || hasOlder;
    const givesUp = isHeld && !isOffloaded && (await this.isShortOfSpace(log));
    const holds = givesUp ? all.filter(({ isDead, isAbandoned }) => !isDead && !isAbandoned) : all;
    if (hasSilent && !(givesUp && areSilentAbandoned)) return { end: 0, holds, doubt: silentCoordinator };

    const first = holds[0]?.offset;
    const end = first === undefined ? expiredEnd : Math.min(first, wholeSegmentsEnd(log, first));
    // Retention must not stop during an upgrade, so what an older replica has deleted counts as finished.
    const knownEnd = hasOlder && !givesUp ? Math.min(end, this.#context.recordedStart(log).retained) : end;
    return { end: knownEnd, holds, doubt: knownEnd < end ? olderCoordinator : undefined };
  }

  /** Whether the disk of a replica is about to fill. A full follower has left the ISR, and cannot decide by itself. */
  async isShortOfSpace(log: PartitionLog): Promise<boolean> {
    if (budgetOf(log.disk, log.directory)?.isShort) return true;
    const { image, brokerId, peers } = this.#options;
    const { topicId, partition } = log;
    const isImpaired = (id: number): boolean =>
      isFailed(impairmentsOfReplica(image().brokers.get(id)?.impairments, replicaKey(topicId, partition))?.disk);
    const request = { topicId, partition, nowMs: 0, retentionMs: -1 };
    // An impaired disk may also hang, which no deletion cures.
    const responses = (this.#context.partitionOf(log)?.replicas ?? [])
      .filter((id) => id !== brokerId && isImpaired(id))
      .map((id) => this.#attempt(id, () => peers.call(id, peerMethods.describeExpired, request, witnessTimeoutMs)));
    return (await Promise.all(responses)).some((response) => response?.isShortOfSpace);
  }

  get #nowMs(): number {
    return this.#options.runtime.clock.monotonicMs();
  }

  #silenceMs(log: PartitionLog, hasSilent: boolean): number {
    const start = this.#context.recordedStart(log).retained;
    if (!hasSilent) this.#doubts.delete(log);
    else if (this.#doubts.get(log)?.start !== start) this.#doubts.set(log, { start, sinceMs: this.#nowMs });
    return this.#nowMs - (this.#doubts.get(log)?.sinceMs ?? this.#nowMs);
  }

  async #surveyOf(topicId: string, abandonedBeforeMs: number): Promise<Survey> {
    for (const [id, { untilMs }] of this.#surveys) if (untilMs <= this.#nowMs) this.#surveys.delete(id);
    const known = this.#surveys.get(topicId);
    if (known !== undefined) return known.survey;
    const survey = await this.#ask({ topicId, abandonedBeforeMs });
    this.#surveys.set(topicId, { survey, untilMs: this.#nowMs + validMs });
    return survey;
  }

  async #ask(request: shareState.ListJobHoldsRequest): Promise<Survey> {
    const { image, brokerId, peers, offsetsTopic, listJobHolds } = this.#options;
    const { topics, brokers } = image();
    const shards = topics.get(offsetsTopic)?.partitions ?? [];
    const holds: shareState.JobHold[] = [];
    let [hasSilent, hasOlder] = [false, false];
    const byLeader = groupBy(shards.keys(), (index) => shards[index]?.state?.leader ?? noLeader);
    const calls = Array.from(byLeader, async ([id, own]) => {
      if (!brokers.has(id)) hasSilent = true;
      else if (!supports(brokers.get(id)?.features, 'job_holds')) hasOlder = true;
      else {
        const response = await this.#attempt(id, async () => {
          const listed = await (id === brokerId
            ? listJobHolds(request)
            : peers.call(id, peerMethods.listJobHolds, request, callTimeoutMs));
          for (const hold of listed?.holds ?? []) holds.push(hold);
          return own.every((index) => listed?.shards.includes(index)) ? listed : undefined;
        });
        hasSilent ||= response === undefined;
      }
    });
    await Promise.all(calls);
    holds.sort((a, b) => a.offset - b.offset);
    return { byPartition: groupBy(holds, ({ partition }) => partition), hasSilent, hasOlder };
  }

  /** Retention checks one log after the other, so it must not wait for the same broker in each. */
  async #attempt<Response>(id: number, call: () => Promise<Response | undefined>): Promise<Response | undefined> {
    const startedMs = this.#nowMs;
    if (startedMs < (this.#failedUntilMs.get(id) ?? 0)) return undefined;
    const response = await call().catch((error: unknown) => {
      if (!(error instanceof RpcError)) throw error;
      return undefined;
    });
    if (response === undefined) this.#failedUntilMs.set(id, this.#nowMs + Math.max(validMs, this.#nowMs - startedMs));
    return response;
  }
}
