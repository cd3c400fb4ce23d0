import { errorCodes } from '@naru/kafka-protocol';
import { type rebalancer, rebalancerMethods, type UnaryMethod } from '@naru/rpc';
import { randomUuid, sleep } from '@naru/runtime';
import { toController } from '../../cluster/broker-calls.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { KafkaError, RebalanceRefusedError, UnsupportedVersionError } from '../../errors.ts';
import { isCount, isListOf, isObject, isPartition, isText, mustBe } from '../../usage.ts';
import type { AdminCallOptions } from '../admin-options.ts';
import type { CallRunner, TimeLimit } from '../call-runner.ts';
import { liveBrokerIds } from '../cluster-admin.ts';
import { toError } from '../conversions.ts';
import { reads, validates } from '../declared-call.ts';
import { readSnapshot, type SnapshotSources } from './cluster-snapshot.ts';
import { MoveSurvey, receiversOf } from './move-survey.ts';
import { sumOf } from './placement.ts';
import { nameOf } from './plan-summary.ts';
import { planRebalance } from './planner.ts';
import {
  type CurrentMoves,
  isRebalancing,
  type PlannedMove,
  type RebalanceGoal,
  type RebalancePlan,
  type RebalanceProgress,
  type StartRebalanceOptions,
  type WaitForRebalanceOptions,
} from './rebalance-results.ts';
import { TimeEstimate } from './time-estimate.ts';

/** 50 MiB/s. */
export const defaultRebalanceThrottle: number = 50 * 2 ** 20;

const firstPauseMs = 10;

type Status = rebalancer.RebalanceStatus;

const refusalCodes: readonly number[] = [
  errorCodes.INVALID_REPLICA_ASSIGNMENT,
  errorCodes.REASSIGNMENT_IN_PROGRESS,
  errorCodes.NO_REASSIGNMENT_IN_PROGRESS,
  errorCodes.POLICY_VIOLATION,
];

/**
 * Plans and controls the movement of replicas between brokers. The controller carries out a plan, so it continues
 * without this client. A cluster runs one rebalance at a time. Changes require the Alter permission on the cluster, and
 * all calls require Describe.
 */
export class Rebalancer {
  readonly #cluster: Cluster;
  readonly #calls: CallRunner;
  readonly #sources: SnapshotSources;
  readonly #survey: MoveSurvey;
  readonly #estimate = new TimeEstimate();

  /** @internal Created by `Admin`. */
  constructor(cluster: Cluster, calls: CallRunner, sources: SnapshotSources) {
    this.#cluster = cluster;
    this.#calls = calls;
    this.#sources = sources;
    this.#survey = new MoveSurvey(calls, sources);
  }

  /** Makes a plan and changes nothing. Throws `RebalanceRefusedError` if the goal cannot be reached safely. */
  plan(goal: RebalanceGoal, options: AdminCallOptions = {}): Promise<RebalancePlan> {
    return this.#calls.run(reads('rebalancer.plan'), options, async (limit) => {
      mustBe(isGoal(goal), `rebalancer.plan takes a goal: ${goalForms}`);
      // Apache Kafka has no rebalances, but it can execute the moves as reassignments.
      const status = await this.#describe(limit).catch((error: unknown) => {
        if (error instanceof UnsupportedVersionError) return undefined;
        throw error;
      });
      if (status !== undefined && isRebalancing(status)) {
        throw new RebalanceRefusedError(`The ${status.description} is in progress. Wait for it or cancel it.`);
      }
      const snapshot = await readSnapshot(this.#sources, goal, limit);
      return planRebalance({ ...snapshot, drained: status?.drainedBrokers ?? [] }, goal);
    });
  }

  /** Passes a plan to the controller. Throws `RebalanceRefusedError` if the cluster no longer matches the plan. */
  start(plan: RebalancePlan, options: StartRebalanceOptions = {}): Promise<RebalanceProgress> {
    return this.#calls.run(validates('rebalancer.start'), options, async (limit) => {
      const isPlan = isObject(plan) && isGoal(plan.goal) && isText(plan.description) && isListOf(isMove, plan.moves);
      mustBe(isPlan, 'rebalancer.start takes the result of rebalancer.plan');
      const { goal, description, leaderlessMoves = [] } = plan;
      // The controller refuses to mark a broker as drained if the plan leaves replicas on it.
      const keeping = new Set(leaderlessMoves.flatMap(({ from }) => from));
      const start = {
        description,
        moves: plan.moves.map((move) => ({ ...move, from: [...move.from], to: [...move.to] })),
        drain: goal.kind === 'drain' ? goal.brokers.filter((id) => !keeping.has(id)) : [],
        include: goal.kind === 'rebalance' ? [...(goal.include ?? [])] : [],
      };
      const throttle = wireThrottle(options.throttle ?? defaultRebalanceThrottle);
      return this.#alter({ id: randomUuid(this.#cluster.runtime.random), start, throttle }, options, limit);
    });
  }

  /**
   * Starts the `directoryMoves` of a plan; call it after `start`. The brokers carry them out, and `currentMoves` shows
   * their progress. Throws `RebalanceRefusedError` if a broker refuses a move, in which case the others continue.
   */
  moveDirectories(plan: RebalancePlan, options: AdminCallOptions = {}): Promise<void> {
    return this.#calls.run(validates('rebalancer.moveDirectories'), options, async (limit) => {
      mustBe(isObject(plan) && isGoal(plan.goal), 'rebalancer.moveDirectories takes the result of rebalancer.plan');
      if (!plan.directoryMoves?.length || options.validateOnly) return;
      // A broker remembers the directory of a replica that it has not received yet.
      const [failed, ...more] = (await this.#sources.logs.alterDirs(plan.directoryMoves, limit)).filter(
        ({ error }) => error !== undefined && error.code !== errorCodes.REPLICA_NOT_AVAILABLE,
      );
      if (failed === undefined) return;
      const names = `${nameOf(failed)}${more.length > 0 ? ` and ${more.length} more` : ''}`;
      throw new RebalanceRefusedError(
        `${names} cannot move to another directory: ${failed.error?.message}. The other moves continue.`,
      );
    });
  }

  /** Returns all reassignments and all moves between data directories, also those that other tools have started. */
  currentMoves(options: AdminCallOptions = {}): Promise<CurrentMoves> {
    return this.#calls.run(reads('rebalancer.currentMoves'), options, async (limit) => {
      const [ids, ongoing] = await Promise.all([
        liveBrokerIds(this.#cluster, limit),
        this.#sources.placement.list(undefined, limit),
      ]);
      const moves = ongoing.map(({ topic, partition, replicas, addingReplicas, removingReplicas }) => {
        const without = (others: readonly number[]): number[] => replicas.filter((id) => !others.includes(id));
        return { topic, partition, from: without(addingReplicas), to: without(removingReplicas), sizeBytes: 0 };
      });
      const [current, conditions] = await Promise.all([this.#survey.measure(ids, moves), this.#survey.conditions(ids)]);
      const isIdle = moves.length + current.copies.length === 0;
      return isIdle ? current : { ...current, obstacles: [...current.obstacles, ...conditions] };
    });
  }

  /** Returns the current or most recent rebalance, or undefined if the cluster has never had one. */
  progress(options: AdminCallOptions = {}): Promise<RebalanceProgress | undefined> {
    return this.#progress(options, true);
  }

  #progress(options: AdminCallOptions, isShown: boolean): Promise<RebalanceProgress | undefined> {
    return this.#calls.run(reads('rebalancer.progress'), options, async (limit) => {
      const status = await this.#describe(limit);
      return (
        status &&
        this.#progressOf(
          status,
          isShown && status.active.length > 0 ? await liveBrokerIds(this.#cluster, limit) : undefined,
        )
      );
    });
  }

  /** Resolves when no rebalance is in progress, with the last result of `progress`. It outlasts outages. */
  async wait(options: WaitForRebalanceOptions = {}): Promise<RebalanceProgress | undefined> {
    const { onProgress, onError, intervalMs = 500, signal } = options;
    // A short rebalance ends long before the first interval. The reports keep their pace.
    for (let pauseMs = onProgress ? intervalMs : firstPauseMs; ; pauseMs *= 1.5) {
      try {
        const progress = await this.#progress({ signal }, onProgress !== undefined);
        if (progress !== undefined) onProgress?.(progress);
        if (progress === undefined || !isRebalancing(progress)) return progress;
      } catch (error) {
        if (!(error instanceof KafkaError && error.retriable)) throw error;
        onError?.(error);
      }
      await sleep(this.#cluster.runtime.timers, Math.min(pauseMs, intervalMs), signal);
    }
  }

  /**
   * Changes the throttle to `bytesPerSecond` for each receiving broker, or removes it with `Infinity`. Throws
   * `RebalanceRefusedError` if no rebalance is in progress.
   */
  setThrottle(bytesPerSecond: number, options: AdminCallOptions = {}): Promise<RebalanceProgress> {
    return this.#calls.run(validates('rebalancer.setThrottle'), options, async (limit) =>
      this.#alter({ throttle: wireThrottle(bytesPerSecond), id: await this.#currentId(limit) }, options, limit),
    );
  }

  /**
   * Drops the queued moves and reverts the active ones. Finished moves remain. Throws `RebalanceRefusedError` if no
   * rebalance is in progress.
   */
  cancel(options: AdminCallOptions = {}): Promise<RebalanceProgress> {
    return this.#calls.run(validates('rebalancer.cancel'), options, async (limit) =>
      this.#alter({ cancel: true, id: await this.#currentId(limit) }, options, limit),
    );
  }

  async #currentId(limit: TimeLimit): Promise<string> {
    const status = await this.#describe(limit);
    if (status !== undefined && isRebalancing(status)) return status.id;
    throw new RebalanceRefusedError('No rebalance is in progress.', { code: errorCodes.NO_REASSIGNMENT_IN_PROGRESS });
  }

  #describe(limit: TimeLimit): Promise<Status | undefined> {
    return this.#send(rebalancerMethods.describeRebalance, {}, limit);
  }

  async #alter(
    change: Partial<rebalancer.AlterRebalanceRequest>,
    { validateOnly = false }: AdminCallOptions,
    limit: TimeLimit,
  ): Promise<RebalanceProgress> {
    const request = { id: '', start: undefined, cancel: false, throttle: 0, validateOnly, ...change };
    return this.#progressOf((await this.#send(rebalancerMethods.alterRebalance, request, limit)) as Status);
  }

  async #send<Request>(
    method: UnaryMethod<Request, rebalancer.RebalanceResponse>,
    request: Request,
    limit: TimeLimit,
  ): Promise<Status | undefined> {
    const { status } = await this.#cluster.calls.send(toController, method, request, {
      deadlineMs: limit.deadlineMs(),
      check: ({ errorCode: code, errorMessage }) =>
        refusalCodes.includes(code) ? new RebalanceRefusedError(errorMessage, { code }) : toError(code, errorMessage),
    });
    return status;
  }

  /**
   * The controller knows which moves are done, and the receivers know how far the active ones are. With the `live`
   * brokers, the sources are asked too, because a partition may grow faster than its copy.
   */
  async #progressOf(status: Status, live?: readonly number[]): Promise<RebalanceProgress> {
    const { backlogs, ...shown } = status;
    const involved = new Set(status.active.flatMap((move) => (live ? [...move.from, ...move.to] : receiversOf(move))));
    const ids = (live ?? backlogs.map(({ brokerId }) => brokerId)).filter((id) => involved.has(id));
    const [current, conditions] = await Promise.all([
      this.#survey.measure(ids, status.active),
      // The obstacles of the status are the causes of this condition.
      this.#survey.conditions(live ? ids : [], 'reassignment-blocked'),
    ]);
    const receivers = backlogs.map(({ brokerId, sizeBytes }) => {
      const own = current.copies.filter((copy) => copy.brokerId === brokerId && copy.directories === undefined);
      const planned = sumOf(status.active, (move) => (receiversOf(move).includes(brokerId) ? move.sizeBytes : 0));
      const growth = sumOf(own, ({ totalBytes }) => totalBytes) - planned;
      const copied = sumOf(own, ({ copiedBytes }) => copiedBytes);
      return { growth, copied, backlog: sizeBytes + growth - copied };
    });
    const backlog = Math.max(0, ...receivers.map((receiver) => receiver.backlog));
    const obstacles = [...status.obstacles, ...(live ? current.obstacles : []), ...conditions];
    const isProceeding = status.state === 'running' && obstacles.length === 0;
    return {
      ...shown,
      state: status.state as RebalanceProgress['state'],
      throttle: status.throttle || undefined,
      active: current.moves,
      obstacles,
      bytesTotal: status.bytesTotal + sumOf(receivers, ({ growth }) => growth),
      bytesDone: status.bytesDone + sumOf(receivers, ({ copied }) => copied),
      remainingMs: isProceeding ? this.#estimate.remainingMs(status, backlog, this.#cluster.nowMs()) : undefined,
    };
  }
}

function wireThrottle(rate: number): number {
  if (rate === Number.POSITIVE_INFINITY) return 0;
  mustBe(isCount(rate) && rate > 0, 'the throttle is a whole number of bytes per second above 0, or Infinity');
  return rate;
}

const goalForms =
  "{ kind: 'rebalance' }, { kind: 'drain', brokers: [2] } or " +
  "{ kind: 'replication-factor', topics: ['orders'], replicationFactor: 3 }";

function isGoal(goal: unknown): boolean {
  if (!isObject(goal)) return false;
  const { kind, topics, brokers, include = [], replicationFactor: factor } = goal;
  const hasSome = (isValid: (item: unknown) => boolean, list: unknown): boolean =>
    isListOf(isValid, list) && (list as unknown[]).length > 0;
  if (kind === 'drain') return hasSome(isCount, brokers) && topics === undefined;
  if (brokers !== undefined) return false;
  if (kind === 'rebalance') return (topics === undefined || hasSome(isText, topics)) && isListOf(isCount, include);
  return kind === 'replication-factor' && hasSome(isText, topics) && isCount(factor) && factor > 0;
}

function isMove(move: PlannedMove): boolean {
  return isPartition(move) && isListOf(isCount, move.from) && isListOf(isCount, move.to) && isCount(move.sizeBytes);
}
