import type { Logger } from '@naru/observability';
import type { Message, NodeId, Raft } from '@naru/raft';
import type { quorum } from '@naru/rpc';
import { busyShareMin, type Clock, formatMs, isMuchSlower, Slowness } from '@naru/runtime';
import { LinkMeter, PauseMeter, periodMs, RecentPeaks } from './pace-meter.ts';

/** A peer that has been silent for longer than this and a heartbeat interval is neither judged nor compared with. */
const reportAgeMsMax = 1_000;
/** One long pause counts as at most this many periods. The election timeout decides about silence. */
const periodsPerPauseMax = 2;
/** The interval of the syncs that show whether a slow disk has recovered. */
const recheckDiskMs = 2_000;
/** A failed transfer blocks writes for an election timeout, so it is not repeated at once. */
const transferIntervalMs = 5_000;

export interface SlowVotersOptions {
  readonly nodeId: NodeId;
  readonly raft: Raft;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly heartbeatMs: number;
  /** The duration of the last sync, or of the current one if that is longer. */
  syncMs(): number;
  cpuMs(): number;
  send(message: Message): void;
}

class Voter {
  readonly id: NodeId;
  readonly link = new LinkMeter();
  readonly syncs = new RecentPeaks();
  readonly slowness = new Slowness();
  report: quorum.Pace;
  reportedMs = 0;
  /** In what the voter was last slow, and by how much. */
  evidence = '';

  constructor(id: NodeId, report: quorum.Pace) {
    this.id = id;
    this.report = report;
  }
}

/**
 * Finds the voters that are much slower than their peers. Every node adds its measurements to heartbeats and their
 * responses. The leader compares them, and transfers its leadership if it is the slow one. The current value of a voter
 * is compared with the worst recent values of its peers, so that a fault of all hosts is never blamed on one.
 */
export class SlowVoters {
  readonly #options: SlowVotersOptions;
  readonly #raft: Raft;
  readonly #pauses = new PauseMeter();
  readonly #voters = new Map<NodeId, Voter>();
  #tickedMs: number;
  #periodStartMs: number;
  #cpuMs = 0;
  #isBusy = false;
  /** On a follower: the link to the leader is delayed, and the links to the other followers show the cause. */
  #probesFollowers = false;
  #syncRound = 0;
  #syncRoundMs = 0;
  #nextTransferMs = 0;
  /** The end of the first period in a row in which this process was starved. */
  #starvedSinceMs: number | undefined;

  constructor(options: SlowVotersOptions) {
    this.#options = options;
    this.#raft = options.raft;
    this.#tickedMs = options.clock.monotonicMs();
    this.#periodStartMs = this.#tickedMs;
  }

  /** The text of the condition `coordinator-slow`. Only the leader has one. */
  get trouble(): string | undefined {
    const slow = [...this.#voters.values()].filter(({ slowness }) => slowness.stage !== undefined);
    return slow.map(({ id, evidence }) => `coordinator ${id} is slow: ${evidence}`).join('; ') || undefined;
  }

  get isCalmFollower(): boolean {
    if (this.#raft.role !== 'follower' || this.#probesFollowers || this.#pauses.starvedMs > 0) return false;
    return this.#voters.get(this.#raft.leader)?.report.starvedMs === 0;
  }

  isSlow(id: NodeId): boolean {
    return this.#voters.get(id)?.slowness.stage !== undefined;
  }

  /** Returns the measurements that accompany a message. */
  stamp({ kind, to }: Message): quorum.Pace | undefined {
    if (kind !== 'heartbeat' && kind !== 'heartbeat-response') return undefined;
    return this.#reportFor(to, this.#options.clock.monotonicMs());
  }

  receive(from: NodeId, report: quorum.Pace): void {
    if (!this.#raft.configuration.voters.includes(from)) return;
    const nowMs = this.#options.clock.monotonicMs();
    this.#note(from, report, nowMs).link.receive(report, nowMs);
    if (from !== this.#raft.leader) return;
    this.#raft.setReluctant(report.isReceiverSlow);
    if (report.syncRound !== this.#syncRound) this.#raft.requestSync();
    this.#syncRound = report.syncRound;
  }

  /** `dueMs` is the time for which the tick was scheduled. */
  tick(dueMs: number): void {
    const { clock, nodeId: from, send } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#pauses.tick(nowMs - dueMs, nowMs - this.#tickedMs);
    this.#tickedMs = nowMs;
    // Timers may fire slightly early.
    if (nowMs - this.#periodStartMs >= 0.9 * periodMs) this.#endPeriod(nowMs);
    const { role, leader, term, configuration } = this.#raft;
    if (!this.#probesFollowers || role !== 'follower' || leader === 0) return;
    for (const to of configuration.voters) {
      // Only the leader of the term acts on this message.
      if (to !== from && to !== leader) send({ kind: 'heartbeat-response', from, to, term, readContext: 0 });
    }
  }

  #reportFor(to: NodeId, nowMs: number): quorum.Pace {
    return {
      sentMs: nowMs,
      echoMs: this.#voters.get(to)?.link.echo(nowMs),
      syncMs: this.#options.syncMs(),
      starvedMs: this.#pauses.starvedMs,
      // After a pause, a heartbeat can be answered before the late tick has measured that pause.
      pauseMs: Math.max(this.#pauses.recent.peak, nowMs - this.#tickedMs - 1.5 * this.#options.heartbeatMs),
      followersMs: this.#probesFollowers ? this.#roundTripWithout(this.#raft.leader) : undefined,
      isBusy: this.#isBusy,
      syncRound: this.#syncRound,
      isReceiverSlow: this.isSlow(to),
    };
  }

  #note(id: NodeId, report: quorum.Pace, nowMs: number): Voter {
    const voter = this.#voters.get(id) ?? new Voter(id, report);
    this.#voters.set(id, voter);
    voter.report = report;
    voter.reportedMs = nowMs;
    voter.syncs.note(report.syncMs);
    return voter;
  }

  #endPeriod(nowMs: number): void {
    const { nodeId, heartbeatMs } = this.#options;
    const { role, leader, configuration } = this.#raft;
    const startMs = this.#periodStartMs;
    this.#periodStartMs = nowMs;
    this.#pauses.endPeriod(nowMs - startMs);
    this.#starvedSinceMs = this.#pauses.starvedMs > 0 ? (this.#starvedSinceMs ?? nowMs) : undefined;
    if (configuration.voters.length < 3) {
      this.#voters.clear();
      return;
    }
    const cpuMs = this.#options.cpuMs();
    this.#isBusy = cpuMs - this.#cpuMs > busyShareMin * (nowMs - startMs);
    this.#cpuMs = cpuMs;
    const self = this.#note(nodeId, this.#reportFor(nodeId, nowMs), nowMs);
    const judged: Voter[] = [];
    for (const voter of this.#voters.values()) {
      voter.link.endPeriod(nowMs);
      voter.syncs.endPeriod();
      if (!configuration.voters.includes(voter.id)) this.#voters.delete(voter.id);
      else if (role === 'leader' && startMs - voter.reportedMs < reportAgeMsMax + heartbeatMs) judged.push(voter);
      else voter.slowness.reset(nowMs);
    }
    this.#probesFollowers = (this.#voters.get(leader)?.link.delays.peak ?? 0) > 0;
    for (const voter of judged) {
      const peers = judged.filter((peer) => peer !== voter);
      const evidence = this.#processor(voter, peers) ?? this.#disk(voter, peers, nowMs) ?? this.#network(voter, peers);
      const periods = voter === self && evidence !== undefined ? this.#ownWeight(peers, nowMs - startMs) : 1;
      for (let period = 0; period < periods; period++) voter.slowness.observe(evidence !== undefined, nowMs);
      voter.evidence = evidence ?? voter.evidence;
    }
    const isDue = self.slowness.stage === 'slow' && nowMs >= this.#nextTransferMs;
    if (isDue && !this.#mayAllBeStarved(self, judged)) this.#resign(self, judged, nowMs);
  }

  /** A starved leader sends few heartbeats, so the reports that it has compared can be from before the fault. */
  #mayAllBeStarved(self: Voter, voters: readonly Voter[]): boolean {
    const sinceMs = this.#starvedSinceMs;
    if (sinceMs === undefined) return false;
    const current = voters.filter((voter) => voter !== self && (voter.report.echoMs ?? 0) >= sinceMs);
    return this.#processor(self, current) === undefined;
  }

  /** The number of periods for which a slow period of the leader counts. */
  #ownWeight(peers: readonly Voter[], lengthMs: number): number {
    if (this.#pauses.starvedMs > 0) return Math.min(Math.round(lengthMs / periodMs), periodsPerPauseMax);
    // Such a delay is no noise, and it also holds up the evidence and the transfer.
    return peers.every(({ link }) => link.isSteadilyDelayed) ? 2 : 1;
  }

  #processor({ report }: Voter, peers: readonly Voter[]): string | undefined {
    if (report.isBusy || report.starvedMs === 0) return undefined;
    return compare(
      'the pauses of its process',
      report.starvedMs,
      this.#ofMajority(peers.map((peer) => peer.report.pauseMs)),
    );
  }

  #disk({ report, slowness }: Voter, peers: readonly Voter[], nowMs: number): string | undefined {
    // A pause of the process prolongs its syncs and its round trips.
    if (!isMuchSlower(report.syncMs, report.pauseMs)) return undefined;
    const evidence = compare('its syncs', report.syncMs, this.#ofMajority(peers.map(({ syncs }) => syncs.peak)));
    if (evidence !== undefined && (slowness.stage !== 'slow' || nowMs - this.#syncRoundMs >= recheckDiskMs)) {
      // The log is normally idle, so all voters sync once more to provide the next values.
      this.#syncRound += 1;
      this.#syncRoundMs = nowMs;
      this.#raft.requestSync();
    }
    return evidence;
  }

  #network({ id, link, report }: Voter, peers: readonly Voter[]): string | undefined {
    const isLeader = id === this.#options.nodeId;
    const ms = isLeader ? Math.max(0, ...peers.map((peer) => peer.link.delayedMs)) : link.delayedMs;
    if (!isMuchSlower(ms, report.pauseMs)) return undefined;
    if (!isLeader) return compare('its round trips', ms, this.#roundTripWithout(id));
    // Only followers whose own link to the leader is delayed report this value.
    return compare('its round trips', ms, this.#ofMajority(peers.flatMap((peer) => peer.report.followersMs ?? [])));
  }

  /** The longest recent round trip within which this node has reached a majority without the given voter. */
  #roundTripWithout(id: NodeId): number {
    const peaks = [...this.#voters.values()].map((voter) => (voter.id === id ? 0 : voter.link.recent.peak));
    return this.#ofMajority([0, ...peaks.filter((ms) => ms > 0)]);
  }

  /** The time that a majority of the voters achieves. It is infinite if too few have reported one. */
  #ofMajority(times: number[]): number {
    return (
      times.sort((a, b) => a - b)[Math.floor(this.#raft.configuration.voters.length / 2)] ?? Number.POSITIVE_INFINITY
    );
  }

  #resign(self: Voter, voters: readonly Voter[], nowMs: number): void {
    const { progress, transferee } = this.#raft.status();
    const healthy = voters.filter(({ id }) => !this.isSlow(id) && progress.get(id)?.state === 'replicate');
    if (transferee !== 0 || healthy.length <= this.#raft.configuration.voters.length / 2) return;
    const costMs = ({ report }: Voter): number => report.syncMs + report.pauseMs + (report.followersMs ?? 0);
    const successor = healthy.reduce((best, voter) => (costMs(voter) < costMs(best) ? voter : best)).id;
    this.#nextTransferMs = nowMs + transferIntervalMs;
    this.#options.logger.warn(
      { successor },
      `coordinator ${self.id} is slow and transfers its leadership: ${self.evidence}`,
    );
    this.#raft.transferLeadership(successor);
  }
}

function compare(what: string, ms: number, peersMs: number): string | undefined {
  if (!isMuchSlower(ms, peersMs)) return undefined;
  return `${what} take ${formatMs(ms)}, and those of its peers take ${formatMs(peersMs)}`;
}
