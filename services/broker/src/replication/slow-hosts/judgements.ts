import type { replication } from '@naru/rpc';
import { isMuchSlower, toleratedShareFactor } from '@naru/runtime';
import { type DiskMonitor, tickMs } from '../../log/directories/disk-monitor.ts';
import type { ProbedPeer } from './probed-peer.ts';
import type { Judgement } from './suspect.ts';

/** Up to this rate, the amount of data does not explain slow syncs. */
const lightBytesPerSecond = 5_000_000;
/** How much longer a sync with much data may take. A second remains for the failover. */
const burstMs = 500;
const silenceFactor = 15;
/** For how long a lost packet shows that a link is lossy. */
const lossyMs = 60_000;

/** The broker that judges. */
export interface Observer {
  /** While its process runs late, its syncs seem to take that much longer. */
  readonly ownDelayMs: number;
  readonly nowMs: number;
  readonly bytesPerSecond: number;
  /** How long one of its syncs may hang. */
  readonly stallMsMax: number;
  /** Of the neighbours that respond. */
  readonly responses: readonly replication.ProbeResponse[];
}

/** Compares the last period of a disk of the observer with the disks of its neighbours. */
export function judgeDisk(disk: DiskMonitor, load: number, observer: Observer): Judgement {
  const { ownDelayMs, bytesPerSecond, stallMsMax, responses } = observer;
  const { commits, syncs } = disk;
  const times = responses.flatMap(({ callMs, syncMs }) => callMs ?? syncMs ?? []);
  const peersMs = upperMedian(times) ?? Infinity;
  const peersCommitMs = upperMedian(responses.flatMap(({ syncMs }) => syncMs ?? [])) ?? Infinity;
  const comparableRate = Math.max(lightBytesPerSecond, ...responses.map((each) => 1.5 * each.bytesPerSecond));
  const overdueMs = Math.max(disk.overdueMs('sync'), disk.overdueMs('update'), disk.overdueMs('other'));
  const isHung = overdueMs > stallMsMax - tickMs || disk.syncAgeMs >= stallMsMax + burstMs;
  // During a bulk load, the commits of all brokers are long, so only single syncs reveal a hung disk.
  const isAlone = isMuchSlower(commits.stalledMs, peersCommitMs) || isMuchSlower(syncs.stalledMs, peersMs);
  const isSilent = isHung && commits.stalledMs >= stallMsMax && isAlone;
  // A commit can need many syncs, and waits for more turns of a busy event loop than one sync does.
  const syncMs = syncs.currentMs + 2 * ownDelayMs;
  return {
    // Syncs that no acknowledgement waits for, such as those of a compaction, may take longer.
    ms: Math.min(commits.currentMs, syncMs),
    stalledMs: syncs.stalledMs,
    normalMs: peersMs + ownDelayMs,
    bestMs: Math.min(...times) + ownDelayMs,
    excused: { by: 'burst', ms: bytesPerSecond >= comparableRate ? Infinity : 0 },
    load,
    silentBesideMs: isSilent ? peersMs : undefined,
  };
}

/** Compares the responses of a neighbour in the last period with those of the other neighbours. */
export function judgeResponses(peer: ProbedPeer, others: readonly ProbedPeer[], observer: Observer): Judgement {
  const { nowMs, bytesPerSecond } = observer;
  const { silenceMsMax = Infinity, availableShare = Infinity } = peer.response ?? {};
  const times = others.flatMap(({ finding, meter }) => (finding?.stage === 'silent' ? [] : (meter.recentMs ?? [])));
  const peersMs = upperMedian(times) ?? peer.finding?.peersMs;
  // If all links lose packets or fail, each has quiet seconds, and stalls that are many times as long as its average.
  const usualMs = upperMedian(others.flatMap(({ finding, averageMs }) => (finding ? [] : averageMs))) ?? 0;
  const { currentMs: ms, stalledMs } = peer.meter;
  const isSilent = stalledMs >= Math.max(silenceMsMax, silenceFactor * usualMs);
  const shares = others.flatMap(({ response }) => response?.availableShare ?? []);
  const isLimited = shares.length > 0 && toleratedShareFactor * availableShare < Math.min(...shares);
  return {
    ms,
    stalledMs,
    load: peer.response?.sentBytesPerSecond ?? 0,
    isLimited: peer.isStrained(isLimited, bytesPerSecond),
    normalMs: peersMs === undefined ? undefined : Math.max(peersMs, usualMs),
    bestMs: peer.workMs,
    excused: { by: 'work', ms: peer.workMs },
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
