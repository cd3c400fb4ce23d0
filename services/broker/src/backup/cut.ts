import { type backupRound, peerMethods } from '@naru/rpc';
import { longWorkOf, type Steps, sleep } from '@naru/runtime';
import { type PartitionId, partitionKey } from '../backup-core/manifest.ts';
import { type BackupState, isExcluded } from '../metadata/backup-state.ts';
import { logStartOf, visibleStart } from '../metadata/log-start.ts';
import { type MetadataImage, type PartitionImage, topicById } from '../metadata/metadata-image.ts';
import { awaitsMembers } from '../metadata/partition-state.ts';
import { slowBrokers } from '../metadata/slow-brokers.ts';
import { dependsOnStore } from '../metadata/tiered-topics.ts';
import { type BackupContext, partitionProblem } from './backup-context.ts';
import { callTimeoutMs, holdMsMax, partitionsPerStep } from './timing.ts';
import { TreeCopy } from './tree-copy.ts';

const attemptsMax = 3;
/** Long enough for a new leader to learn its latest offset. */
const retryMs = 200;

export interface Cut {
  readonly timeMs: number;
  /** The caller must close it. */
  readonly tree: TreeCopy;
  readonly image: MetadataImage;
  /** The brokers that have kept their records since before the cut. */
  readonly brokerIds: readonly number[];
  /** The brokers that are registered or have replicas. */
  readonly allBrokerIds: readonly number[];
  /** The cluster has other hosts, but none of their brokers is registered, so nothing can be confirmed there. */
  readonly isAlone: boolean;
  readonly partitions: readonly CutPartition[];
  /** Undefined if the cut is the committed state of one instant. */
  readonly flaw: string | undefined;
}

export interface CutPartition extends PartitionId {
  readonly topic: string;
  readonly placement: PartitionImage;
  /** Only its end is saved. */
  readonly isExcluded: boolean;
  /** Undefined if its leader has not reported it. */
  readonly range: backupRound.PartitionCut | undefined;
}

interface Report {
  readonly wasHeld: boolean;
  readonly ranges: ReadonlyMap<string, backupRound.PartitionCut>;
}

/** Finds the high watermarks of all partitions at one instant (row 102). */
export async function takeCut(context: BackupContext, state: BackupState): Promise<Cut> {
  const before = context.publisher.image;
  for (let attempt = 1; ; attempt++) {
    const cut = await attemptCut(context, state, attempt, before);
    if (cut.flaw === undefined || attempt === attemptsMax) return cut;
    cut.tree.close();
    await sleep(context.runtime.timers, attempt * retryMs, context.signal);
  }
}

async function attemptCut(
  context: BackupContext,
  state: BackupState,
  attempt: number,
  before: MetadataImage,
): Promise<Cut> {
  const { peers, publisher, runtime } = context;
  const { round } = state;
  // Only brokers that have just responded are held, so that a dead broker does not delay the clients of the others.
  const joined = await askEach(publisher.image.brokers.keys(), (id) =>
    peers.call(id, peerMethods.joinRound, { round, keepsAll: true, kept: [] }, callTimeoutMs),
  );
  const held = await askEach(
    [...joined.keys()].filter((id) => needsHold(publisher.image, id)),
    (id) => peers.call(id, peerMethods.holdCut, { round, attempt }, callTimeoutMs),
  );
  // This is the instant of the cut: every hold has begun, and none has been released.
  const reports = await askEach(held.keys(), async (id): Promise<Report> => {
    const { wasHeld, partitions } = await peers.call(id, peerMethods.releaseCut, { round, attempt }, callTimeoutMs);
    return { wasHeld, ranges: new Map(partitions.map((range) => [partitionKey(range), range])) };
  });
  const timeMs = Math.floor(runtime.clock.wallMs());
  const tree = new TreeCopy(context);
  const image = await tree.image;
  const { partitions, flaw } = await longWorkOf(runtime).run(matchReports(image, state, reports, before));
  const replicas = partitions.flatMap(({ placement }) => placement.replicas);
  const allBrokerIds = [...new Set([...image.brokers.keys(), ...replicas])];
  return {
    timeMs,
    tree,
    image,
    brokerIds: [...joined.keys()],
    allBrokerIds,
    isAlone: isAlone(context, image, allBrokerIds),
    partitions,
    flaw,
  };
}

/** The holds last until every held broker has responded. A slow broker that leads nothing has nothing to report. */
function needsHold({ brokers, topics }: MetadataImage, brokerId: number): boolean {
  if (!slowBrokers(brokers).has(brokerId)) return true;
  return [...topics.values()].some(({ partitions }) => partitions.some(({ state }) => state?.leader === brokerId));
}

function isAlone(
  { publisher: { lastHosts }, brokerId }: BackupContext,
  { brokers }: MetadataImage,
  all: number[],
): boolean {
  const others = all.filter((id) => lastHosts.get(id) !== lastHosts.get(brokerId));
  // An unknown host may be this one. `confirmElsewhere` then accepts any second broker.
  return !others.some((id) => brokers.has(id)) && others.some((id) => lastHosts.has(id) || brokers.size === 1);
}

/**
 * The image is newer than the cut. If it still has the leader epoch of a report, no later leader can have committed
 * anything at the instant of the cut.
 */
function* matchReports(
  image: MetadataImage,
  backup: BackupState,
  reports: ReadonlyMap<number, Report>,
  before: MetadataImage,
): Steps<Pick<Cut, 'partitions' | 'flaw'>> {
  const partitions: CutPartition[] = [];
  let flaw: string | undefined;
  for (const topic of image.topics.values()) {
    const excluded = topic.markedForDeletion || (isExcluded(backup, topic.name) && !dependsOnStore(topic));
    for (const [partition, placement] of topic.partitions.entries()) {
      const id = { topic: topic.name, topicId: topic.id, partition };
      const { leader = -1, leaderEpoch } = placement.state ?? {};
      const report = reports.get(leader);
      const reported = report && (report.ranges.get(partitionKey(id)) ?? rangeIfNew(id, placement, before));
      const isCurrent =
        reported !== undefined && reported.leaderEpoch === leaderEpoch && isCredible(reported, placement);
      // The metadata of the leader may not have shown yet that the partition has remote records.
      const start = logStartOf(placement.state);
      // Each decoded range has its own copy of the topic id, which would stay in the heap for the whole round.
      const range = isCurrent
        ? { ...reported, topicId: topic.id, startOffset: visibleStart(start, reported.startOffset) }
        : undefined;
      partitions.push({ ...id, placement, isExcluded: excluded, range });
      if (partitions.length % partitionsPerStep === 0) yield;
      if (excluded) continue;
      if (!isCurrent) flaw ??= partitionProblem(id, 'no leader has reported its latest offset');
      else if (!report?.wasHeld) flaw ??= `the brokers did not all respond within ${holdMsMax} ms`;
    }
  }
  return { partitions, flaw };
}

/**
 * A partition that was created during the round, and whose first leader did not have it yet at the cut, was empty.
 * Without this rule, a cluster that keeps creating topics would have no complete points.
 */
function rangeIfNew(
  { topicId, partition }: PartitionId,
  { state }: PartitionImage,
  before: MetadataImage,
): backupRound.PartitionCut | undefined {
  const leaderEpoch = state?.firstEpoch ?? 0;
  const isNew = topicById(before, topicId)?.partitions[partition] === undefined;
  return isNew ? { topicId, partition, leaderEpoch, startOffset: 0, endOffset: 0, lastEpoch: -1 } : undefined;
}

/** A leader that has restarted with an emptied or older log must not shorten the backup. */
function isCredible({ endOffset }: backupRound.PartitionCut, { state }: PartitionImage): boolean {
  return state !== undefined && !awaitsMembers(state) && endOffset >= (state.tieredEnd?.offset ?? 0);
}

/** Returns the responses of the brokers that have responded. */
export async function askEach<Response>(
  brokerIds: Iterable<number>,
  ask: (brokerId: number) => Promise<Response>,
): Promise<Map<number, Response>> {
  const results = await Promise.allSettled([...brokerIds].map(async (id) => [id, await ask(id)] as const));
  return new Map(results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : [])));
}
