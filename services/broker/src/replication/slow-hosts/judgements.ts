import type { replication } from '@naru/rpc';
import { isMuchSlower, toleratedShareFactor } from '@naru/runtime';
import { type DiskMonitor, tickMs } from '../../log/directories/disk-monitor.ts';
import type { ProbedPeer } from './probed-peer.ts';
import type { Judgement } from './suspect.ts';

/** Up to this rate, the amount of data does not explain slow syncs. */
const lightBytesPerSecond = 5_000_000;
/** How much longer than a hung call a burst may stall its commit with slow calls. A second remains for the failover. */
const burstMs = 500;
const slowCallFactor = 3;
/** A sync passes through the queue of the disk several times: with its data, with metadata, and with the flush. */
const readsPerSync = 4;
const queueMsMax = 500;
const silenceFactor = 15;
/** For how long a lost packet shows that a link is lossy. */
const lossyMs = 60_000;

/** The broker that judges. */
export interface Observer {
  /** While its process runs late, everything that it measures takes that much longer. */
  readonly ownDelayMs: number;
  readonly nowMs: number;
  readonly bytesPerSecond: number;
  /** How long one of its syncs may hang. */
  readonly stallMsMax: number;
}

export interface DiskJudgement extends Judgement {
  /** The disk may merely be at full load, because it has much more to write than the others. */
  readonly isLoaded: boolean;
  /** For how much of its current stall the disk has had much slower calls than the neighbours. */
  readonly slowMs: number;
  /** The duration of a typical call, or 0. */
  readonly waitedMs: number;
}

/** Compares the last period of a disk of the observer with the disks of the neighbours that respond. */
export function judgeDisk(
  disk: DiskMonitor,
  before: DiskJudgement | undefined,
  { ownDelayMs, bytesPerSecond, stallMsMax }: Observer,
  responses: readonly replication.ProbeResponse[],
): DiskJudgement {
  const { stalledMs } = disk.commits;
  const peersMs = upperMedian(responses.flatMap(({ syncMs }) => syncMs ?? [])) ?? Infinity;
  const peersCallMs = upperMedian(responses.flatMap(({ callMs, syncMs }) => callMs ?? syncMs ?? [])) ?? Infinity;
  const comparableRate = Math.max(lightBytesPerSecond, ...responses.map((each) => 1.5 * each.bytesPerSecond));
  // A burst is appended long before its commit ends.
  const isLoaded = bytesPerSecond >= comparableRate || (stalledMs > 0 && before?.isLoaded === true);
  const overdueMs = Math.max(disk.overdueMs('sync'), disk.overdueMs('update'), disk.overdueMs('other'));
  // A commit can need many quick syncs, for example of small segments, so only single calls show a slow disk.
  const callMs = Math.max(disk.syncs.typicalMs, Math.min(overdueMs, stalledMs));
  // The disk counts its own ticks, so a call that has filled this period may not be overdue yet.
  const waitedMs = disk.syncs.typicalMs || stalledMs;
  // Syncs wait in one queue with the reads of a replay, a compaction or a backup. Cached reads explain no wait.
  const { bytes, byteMs } = disk.reads;
  const queueMs = bytes < 2 * lightBytesPerSecond ? 0 : Math.min((readsPerSync * byteMs) / bytes, queueMsMax);
  const isDiskLate = Math.max(callMs, waitedMs) > Math.max(peersMs, queueMs) && !isLoaded;
  const normalMs = isDiskLate ? peersMs + ownDelayMs : undefined;
  // The load excuses a disk only for a while, because writes wait for the commit whatever its size is.
  const stepMs = waitedMs > slowCallFactor * (peersCallMs + ownDelayMs) ? tickMs : -tickMs;
  const slowMs = Math.min(stalledMs, Math.max(0, (before?.slowMs ?? 0) + stepMs));
  const isHung = overdueMs > stallMsMax - tickMs || Math.max(slowMs, disk.syncAgeMs) >= stallMsMax + burstMs;
  const isStalled = stalledMs >= stallMsMax && isMuchSlower(stalledMs, peersMs);
  const isSilent = isStalled && (isHung || isMuchSlower(callMs, normalMs ?? Infinity));
  return { normalMs, silentBesideMs: isSilent ? peersMs : undefined, isLoaded, slowMs, waitedMs };
}

/** Compares the responses of a neighbour in the last period with those of the other neighbours. */
export function judgeResponses(peer: ProbedPeer, others: readonly ProbedPeer[], observer: Observer): Judgement {
  const { ownDelayMs, nowMs } = observer;
  const { silenceMsMax = Infinity, isBusy, workMs, availableShare = Infinity } = peer.response ?? {};
  const times = others.flatMap(({ finding, meter }) => (finding?.stage === 'silent' ? [] : (meter.recentMs ?? [])));
  const peersMs = upperMedian(times) ?? peer.finding?.peersMs;
  // If all links lose packets, each has quiet seconds, and also stalls that are many times as long as its average.
  const usualMs = upperMedian(others.flatMap(({ finding, averageMs }) => (finding ? [] : averageMs))) ?? 0;
  const isSilent = Math.min(peer.meter.stalledMs, peer.witnessedMs) >= Math.max(silenceMsMax, silenceFactor * usualMs);
  const shares = others.flatMap(({ response }) => response?.availableShare ?? []);
  const isLimited = shares.length > 0 && toleratedShareFactor * availableShare < Math.min(...shares);
  return {
    strain: { isLimited, bytesPerSecond: observer.bytesPerSecond },
    normalMs: peersMs === undefined ? undefined : Math.max(peersMs, usualMs, ownDelayMs),
    excusedMs: isBusy && workMs === undefined ? Infinity : peer.workMs,
    isCertain: nowMs - peer.lostAtMs < tickMs && hasOneLossyLink([peer, ...others], nowMs),
    silentBesideMs: isSilent ? (peersMs ?? 0) : undefined,
  };
}

/** If several links lose packets, any of them can have a series of losses by chance. */
export function hasOneLossyLink(peers: readonly ProbedPeer[], nowMs: number): boolean {
  return peers.filter(({ lostAtMs }) => nowMs - lostAtMs < lossyMs).length === 1;
}

/** The slower of two values, so that a broker of three must be much slower than both others. */
function upperMedian(values: readonly number[]): number | undefined {
  return values.toSorted((a, b) => a - b)[values.length >> 1];
}
