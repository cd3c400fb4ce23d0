import { type CoordinatorStatus, changeMembership, coordinatorStatus } from '@naru/coordinator-client';
import type { Logger } from '@naru/observability';
import { type Runtime, sleep } from '@naru/runtime';
import type { MemberConfig } from './quorum/membership.ts';
import type { Quorum } from './quorum/quorum.ts';

export interface VoterCheckOptions {
  readonly runtime: Runtime;
  readonly quorum: Quorum;
  /** The setting `members`. */
  readonly configured: readonly MemberConfig[];
  /** How long a missing coordinator is awaited, in milliseconds. */
  readonly waitMsMax: number;
  /** The zxid of the last restore, or 0. */
  readonly generation: () => number;
  readonly logger: Logger;
}

const intervalMs = 500;
/** Most elections need no check and have ended by this time. */
const electionMs = 2_000;
const override =
  "'naru coordinator elect --config FILE' starts without them, and loses the changes that only they hold";

/**
 * Compares the voters in this node's files with its settings and with the other coordinators, from the start until the
 * node is confirmed. The files may be from before a change of the voters, and an empty node takes its voters from
 * settings that may have been edited for a running cluster (row 80).
 */
export class VoterCheck {
  readonly #options: VoterCheckOptions;
  readonly #startedMs: number;
  readonly #stopping = new AbortController();
  readonly #running: Promise<void>;
  /** The last response of each coordinator that has responded. */
  readonly #reports = new Map<number, CoordinatorStatus>();

  constructor(options: VoterCheckOptions) {
    this.#options = options;
    this.#startedMs = options.runtime.clock.monotonicMs();
    this.#running = this.#run().catch((error: unknown) => {
      if (!this.#stopping.signal.aborted) throw error;
    });
  }

  /** Why the voters of this node must not elect it, with the fix. Undefined if nothing contradicts them. */
  get objection(): string | undefined {
    const { quorum, generation } = this.#options;
    const { logEnd, standing, nodeId } = quorum.status();
    // With a restore, the operator has made this node the only voter.
    if (standing === 'confirmed' || (generation() > 0 && logEnd.index === generation())) return undefined;
    const leader = this.#leaderWithoutSelf;
    if (leader !== undefined) {
      const fix = "add it with 'naru coordinator add --config FILE', or stop it if it was removed";
      return `coordinator ${nodeId} is not a member of the quorum that coordinator ${leader.nodeId} leads; ${fix}`;
    }
    if (!this.#isUnverifiable) return undefined;
    const ahead = [...this.#reports.values()].find(({ commitIndex }) => commitIndex > logEnd.index);
    if (ahead === undefined) return this.#objectionOfMissing();
    return `coordinator ${ahead.nodeId} has changes that this coordinator lacks; waiting for a leader among its voters`;
  }

  async close(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  #objectionOfMissing(): string | undefined {
    const { quorum, configured, generation, waitMsMax, runtime } = this.#options;
    const missing = this.#others.filter(({ id }) => !this.#reports.has(id));
    if (missing.length === 0) return undefined;
    const names = missing.map(({ id, clientAddress }) => `coordinator ${id} at ${clientAddress}`).join(', ');
    // The settings of a quorum that has shrunk to one voter may still name former members.
    const hasMajority = 2 * (this.#reports.size + 1) > configured.length;
    if (!hasMajority && quorum.hasStartedAlone && generation() === 0) {
      const fix = `start them or remove them from 'members'; ${override}`;
      return `this coordinator is the only voter in its files, which may be outdated, and cannot reach ${names}; ${fix}`;
    }
    if (runtime.clock.monotonicMs() - this.#startedMs >= waitMsMax) return undefined;
    return `cannot reach ${names}, which may have newer state; the wait for it ends after ${waitMsMax} ms`;
  }

  get #isUnverifiable(): boolean {
    const { logEnd, members } = this.#options.quorum.status();
    return logEnd.index === 0 || members.filter(({ voter }) => voter).length === 1;
  }

  get #others(): readonly MemberConfig[] {
    const { nodeId, members } = this.#options.quorum.status();
    const byId = new Map([...members, ...this.#options.configured].map((member) => [member.id, member]));
    return [...byId.values()].filter(({ id }) => id !== nodeId);
  }

  get #leaderWithoutSelf(): CoordinatorStatus | undefined {
    const { nodeId } = this.#options.quorum.status();
    const lacksSelf = ({ members }: CoordinatorStatus): boolean => !members.some(({ id }) => id === nodeId);
    return [...this.#reports.values()].find((report) => report.role === 'leader' && lacksSelf(report));
  }

  async #run(): Promise<void> {
    const { runtime, quorum, logger } = this.#options;
    const { signal } = this.#stopping;
    const isSoleVoter = this.#isUnverifiable && quorum.status().logEnd.index > 0;
    if (!isSoleVoter) await sleep(runtime.timers, electionMs, signal);
    while (quorum.status().standing !== 'confirmed') {
      for (const member of quorum.status().leader === 0 ? this.#others : []) void this.#ask(member);
      await sleep(runtime.timers, intervalMs, signal);
      await this.#join().catch((error: Error) => logger.info({ reason: error.message }, 'could not join the quorum'));
    }
  }

  async #ask({ id, clientAddress }: MemberConfig): Promise<void> {
    const report = await coordinatorStatus(this.#options.runtime, clientAddress).catch(() => undefined);
    if (report?.nodeId === id) this.#reports.set(id, report);
  }

  /** An empty node joins a running quorum if the operator has named it in the settings of the leader, too. */
  async #join(): Promise<void> {
    const { runtime, quorum, configured, logger } = this.#options;
    const { nodeId, logEnd, standing } = quorum.status();
    const leader = this.#leaderWithoutSelf;
    const self = configured.find(({ id }) => id === nodeId);
    if (self === undefined || logEnd.index > 0 || standing === 'damaged') return;
    if (!leader?.configuredIds?.split(',').includes(`${nodeId}`)) return;
    await quorum.prepareToJoin(leader.members.flatMap(({ id, voter }) => (voter ? id : [])));
    await changeMembership(runtime, leader.leaderAddress, 'add-learner', { ...self, voter: false });
    logger.info({ leader: leader.nodeId }, 'joined the running quorum');
  }
}
