import {
  type CoordinatorSession,
  type CoordinatorStatus,
  changeMembership,
  coordinatorStatus,
  type MembershipChangeKind,
  openSession,
  type QuorumMember,
} from '@naru/coordinator-client';
import { silentLogger } from '@naru/observability';
import { RpcError } from '@naru/rpc';
import { type DiskLock, isDiskError, type Runtime, sleep } from '@naru/runtime';
import { type CoordinatorConfig, initialMembers } from '../coordinator-config.ts';
import { openSecurity } from '../node-security.ts';
import { AdministrationError } from './errors.ts';

const responseTimeoutMs = 2_000;
const retryMs = 200;
/** Long enough for an election that is in progress. */
const leaderTimeoutMs = 5_000;
/** Time limit for one membership change. A promotion includes the transfer of the complete state. */
const changeTimeoutMs = 60_000;

/** A coordinator that has responded. */
export interface Running extends CoordinatorStatus {
  readonly address: string;
}

/** An operator's access to the quorum, with the settings and the certificate of one coordinator. */
export class QuorumClient {
  readonly runtime: Runtime;
  /** The runtime for connections to coordinators. */
  readonly secured: Runtime;
  readonly config: CoordinatorConfig;
  /** Receives one line for each step. */
  readonly report: (line: string) => void;
  readonly #addresses: Map<number, string>;

  constructor(runtime: Runtime, config: CoordinatorConfig, report: (line: string) => void = () => {}) {
    this.runtime = runtime;
    this.secured = openSecurity(runtime, config, silentLogger).runtime;
    this.config = config;
    this.report = report;
    this.#addresses = new Map(initialMembers(config).map(({ id, clientAddress }) => [id, clientAddress]));
  }

  get addresses(): readonly string[] {
    return [...this.#addresses.values()];
  }

  /** The coordinator that the settings describe. */
  get self(): QuorumMember {
    const self = initialMembers(this.config).find(({ id }) => id === this.config['node.id']);
    if (self !== undefined) return self;
    throw new AdministrationError("the address of this coordinator is unknown: list it in 'members' and remove 'join'");
  }

  /** Asks the coordinators in `members`, and the members that they name, because the setting may be out of date. */
  async running(addresses = this.addresses): Promise<readonly Running[]> {
    const asked = addresses.map((address) =>
      coordinatorStatus(this.secured, address, { timeoutMs: responseTimeoutMs }).then(
        (status) => [{ ...status, address }],
        (error: unknown) => {
          if (!(error instanceof RpcError) || error.code !== 'permission-denied') return [];
          throw new AdministrationError(`${address}: ${error.message}`);
        },
      ),
    );
    const running = (await Promise.all(asked)).flat();
    const knownCount = this.#addresses.size;
    for (const { members, clusterId, address } of running) {
      if (clusterId !== this.config['cluster.id']) {
        throw new AdministrationError(
          `the coordinator at ${address} has cluster.id '${clusterId}', not '${this.config['cluster.id']}'; correct 'members' or 'cluster.id'`,
        );
      }
      for (const { id, clientAddress } of members) if (!this.#addresses.has(id)) this.#addresses.set(id, clientAddress);
    }
    const further = this.addresses.slice(knownCount);
    return further.length === 0 ? running : [...running, ...(await this.running(further))];
  }

  async leader(timeoutMs = leaderTimeoutMs): Promise<Running> {
    const { clock, timers } = this.runtime;
    for (const endMs = clock.monotonicMs() + timeoutMs; ; await sleep(timers, retryMs)) {
      const leader = leaderAmong(await this.running());
      if (leader !== undefined) return leader;
      if (clock.monotonicMs() < endMs) continue;
      throw new AdministrationError(
        `none of the coordinators (${this.addresses.join(', ')}) is the leader; a majority of all coordinators must run: start them or, if they are lost, see 'naru coordinator recover' in docs/operations/recovery.md`,
      );
    }
  }

  /** Retries until the leader shows the change, because a request without a response may have been applied. */
  async change(kind: MembershipChangeKind, member: QuorumMember): Promise<Running> {
    const { clock, timers } = this.runtime;
    const endMs = clock.monotonicMs() + changeTimeoutMs;
    for (let lastError = 'no response'; ; await sleep(timers, retryMs)) {
      const leader = await this.leader(endMs - clock.monotonicMs());
      const found = leader.members.find(({ id }) => id === member.id);
      const isDone = { remove: found === undefined, 'add-learner': found !== undefined, promote: found?.voter }[kind];
      if (isDone && !leader.isChanging) return leader;
      if (clock.monotonicMs() > endMs) throw new AdministrationError(`coordinator ${member.id}: ${lastError}`);
      await changeMembership(this.secured, leader.address, kind, member).catch((error: unknown) => {
        if (!(error instanceof RpcError)) throw error;
        lastError = error.message;
      });
    }
  }

  async withSession<T>(use: (session: CoordinatorSession) => Promise<T>): Promise<T> {
    const servers = [(await this.leader()).address];
    const session = await openSession(this.secured, { servers, connectTimeoutMs: leaderTimeoutMs });
    try {
      return await use(session);
    } finally {
      await session.close();
    }
  }

  /** Runs `use` while this coordinator cannot start. `purpose` completes the sentence "stop it before". */
  async whileStopped<T>(purpose: string, use: () => Promise<T>): Promise<T> {
    const { disk } = this.runtime;
    // The directory does not exist on a new disk.
    await disk.makeDirectory(this.config['data.dir']);
    const lock: DiskLock = await disk.lock(this.config['data.dir']).catch((error: unknown) => {
      if (!isDiskError(error, 'locked')) throw error;
      throw new AdministrationError(`coordinator ${this.config['node.id']} is running; stop it before ${purpose}`);
    });
    try {
      return await use();
    } finally {
      await lock.release();
    }
  }
}

/** A deposed leader may not have noticed its successor yet. */
export function leaderAmong(running: readonly Running[]): Running | undefined {
  return running.filter(({ role }) => role === 'leader').sort((a, b) => b.commitIndex - a.commitIndex)[0];
}
