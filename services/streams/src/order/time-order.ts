import { isDeepStrictEqual } from 'node:util';
import type { ActiveTask } from '../worker/active-task.ts';
import type { TaskInput } from '../worker/task-input.ts';
import type { TaskManager } from '../worker/task-manager.ts';
import type { ThreadContext, ThreadProgress } from '../worker/thread-context.ts';
import { Lane, type Surroundings, waitMaxMs } from './lane.ts';
import { type GroupOrder, orderPlan } from './order-plan.ts';
import { OrderedWrites } from './ordered-writes.ts';

const [unknown, idle] = [Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY];
/** How long a thread waits for another thread to report a task that has moved. The task may have left the instance. */
const handoverMs = 10_000;
/** Progress is repeated, because a thread that replaces a failed thread has not seen it. */
const repeatMs = 1_000;

/** A sub-topology that writes ordered topics, with those of its tasks that this thread runs. */
export interface Stage {
  readonly plan: GroupOrder;
  writes: OrderedWrites;
  lane: Lane;
  /** The assigned tasks, including those that are restoring. */
  taskIds: readonly string[];
  /** The tasks that have left this thread, with the timestamp that they had reached. */
  moved: { readonly taskIds: readonly string[]; readonly time: number; readonly untilMs: number } | undefined;
  /** The last result of `#timeOf`. */
  time: number;
}

/**
 * Keeps the records of an instance in timestamp order on their way through repartition topics. Otherwise, one task
 * could run hours ahead of another in a backlog, and close the windows that the records of the other belong to.
 */
export class TimeOrder {
  readonly stages: readonly Stage[];
  readonly #context: ThreadContext;
  readonly #tasks: TaskManager;
  readonly #wake: () => void;
  readonly #plans: readonly GroupOrder[];
  /** The latest reports of the other threads, by their numbers. */
  readonly #others = new Map<number, ThreadProgress>();
  /** The tasks for which the lanes were made. */
  #running: readonly ActiveTask[] = [];
  #lanes: readonly Lane[] = [];
  #separate: readonly ActiveTask[] = [];
  /** The inputs of the lanes that read ordered topics, with their positions at the start of the turn. */
  #positions = new Map<TaskInput, number>();
  #reported: { readonly progress: ThreadProgress; readonly atMs: number } | undefined;

  constructor(context: ThreadContext, tasks: TaskManager, wake: () => void) {
    const { topology, settings } = context;
    this.#context = context;
    this.#tasks = tasks;
    this.#wake = wake;
    this.#plans = settings.maxTaskIdle < 0 ? [] : orderPlan(topology, settings.applicationId);
    this.stages = this.#plans
      .filter(({ writes }) => writes.size > 0)
      .map((plan) => ({ plan, ...this.#partsOf(plan, [], new Map()), taskIds: [], moved: undefined, time: unknown }));
  }

  /** Lets each task process records for its share of this time. Returns the number of records that they started. */
  takeTurns(turnMs: number): number {
    const share = turnMs / this.#running.length;
    let count = 0;
    for (const active of this.#separate) count += active.takeTurn(share);
    for (const lane of this.#lanes) count += lane.takeTurn(share * lane.tasks.length);
    return count;
  }

  /** Call this before the turns. It follows the assignment, and looks up how far the ordered topics have been read. */
  async prepare(): Promise<void> {
    this.#follow();
    for (const input of this.#positions.keys()) this.#positions.set(input, await input.fetchedUntil());
  }

  /** Adapts the lanes to the tasks that are assigned and running. */
  #follow(): void {
    const { running, active } = this.#tasks;
    for (const stage of this.stages)
      this.#followAssignment(
        stage,
        [...active.keys()].filter((id) => isOf(stage.plan, id)),
      );
    if (running === this.#running) return;
    this.#running = running;
    const lanes = this.#plans.flatMap((plan) => {
      const tasks = running.filter(({ id }) => isOf(plan, id));
      const stage = this.stages.find((one) => one.plan === plan);
      // A task with a single input has nothing to wait for, unless its records are merged with those of other tasks.
      if (stage === undefined) return tasks.flatMap((one) => (one.inputs.length > 1 ? this.#laneOf(plan, [one]) : []));
      const { lane } = stage;
      if (tasks.length !== lane.tasks.length || tasks.some((one) => !lane.tasks.includes(one))) {
        const { writes, lane: fresh } = this.#partsOf(plan, tasks, stage.writes.ends);
        // After a rollback, the records in flight belong to a producer that is being replaced.
        if (tasks.some((one) => lane.tasks.includes(one))) stage.writes.acknowledgedUntil = unknown;
        else stage.writes = writes;
        stage.lane = fresh;
      }
      return stage.lane;
    });
    const inputs = lanes.flatMap(({ tasks }) => tasks.flatMap((one) => one.inputs));
    const isOrdered = ({ place }: TaskInput): boolean => this.#plans.some(({ reads }) => reads.has(place.topic));
    this.#lanes = lanes;
    this.#separate = running.filter((one) => !lanes.some(({ tasks }) => tasks.includes(one)));
    this.#positions = new Map(inputs.filter(isOrdered).map((input) => [input, -1]));
  }

  /** Tells the other threads how far this thread has come. */
  report(): void {
    const { settings, onProgress } = this.#context;
    if (settings.threads === 1 || this.stages.length === 0) return;
    const progress: ThreadProgress = {
      taskIds: [...this.#tasks.active.keys()],
      times: new Map(this.stages.map((stage) => [stage.plan.id, this.#timeOf(stage)])),
      ends: new Map(this.stages.flatMap(({ writes }) => [...writes.ends])),
      isCatchingUp: this.#isCatchingUp(),
    };
    const atMs = this.#nowMs();
    const last = this.#reported;
    if (last !== undefined && atMs - last.atMs < repeatMs && isDeepStrictEqual(last.progress, progress)) return;
    this.#reported = { progress, atMs };
    onProgress(progress);
  }

  observe(thread: number, progress: ThreadProgress): void {
    this.#others.set(thread, progress);
    if (this.#lanes.some(({ tasks }) => tasks.some(({ task }) => task.nextTimestamp !== undefined))) this.#wake();
  }

  #partsOf(plan: GroupOrder, tasks: readonly ActiveTask[], ends: Map<string, number>): Pick<Stage, 'writes' | 'lane'> {
    for (const active of tasks) active.orderedTopics = plan.writes;
    const isAwaited = (): boolean => this.#context.settings.threads > 1 || this.#positions.size > 0;
    return { writes: new OrderedWrites(ends, () => isAwaited() && this.#wake()), lane: this.#laneOf(plan, tasks) };
  }

  #laneOf(plan: GroupOrder, tasks: readonly ActiveTask[]): Lane {
    const around: Surroundings = {
      limit: () => this.#limitOf(plan),
      upstreamTime: (input) => this.#upstreamTime(plan, input),
      isCatchingUp: () => this.#isCatchingUp() || [...this.#others.values()].some((one) => one.isCatchingUp),
    };
    return new Lane(this.#context, tasks, around);
  }

  #followAssignment(stage: Stage, taskIds: readonly string[]): void {
    const gone = this.#context.settings.threads === 1 ? [] : stage.taskIds.filter((id) => !taskIds.includes(id));
    stage.taskIds = taskIds;
    if (gone.length > 0) {
      const time = Math.min(stage.time, stage.moved?.time ?? idle);
      stage.moved = { taskIds: [...gone, ...(stage.moved?.taskIds ?? [])], time, untilMs: this.#nowMs() + handoverMs };
    }
    if (stage.moved === undefined) return;
    const placed = [...taskIds, ...[...this.#others.values()].flatMap((other) => other.taskIds)];
    if (this.#nowMs() >= stage.moved.untilMs || stage.moved.taskIds.every((id) => placed.includes(id)))
      stage.moved = undefined;
  }

  /** Threads cannot merge their records, so they all finish one epoch before any of them starts the next. */
  #limitOf({ id, epochMs }: GroupOrder): number {
    const stage = this.stages.find(({ plan }) => plan.id === id);
    if (stage === undefined) return idle;
    if (stage.lane.tasks.length < stage.taskIds.length) return unknown;
    if (!Number.isFinite(epochMs)) return idle;
    const time = Math.min(this.#timeOfOthers(id), stage.moved?.time ?? idle);
    return Number.isFinite(time) ? (Math.floor(time / epochMs) + 1) * epochMs - 1 : time;
  }

  #upstreamTime({ reads }: GroupOrder, input: TaskInput): number {
    const { topic, partition } = input.place;
    const writers = this.stages.filter(({ plan }) => reads.get(topic)?.includes(plan.id));
    const ends = [...writers.map(({ writes }) => writes.ends), ...Array.from(this.#others.values(), (one) => one.ends)];
    const position = this.#positions.get(input) ?? idle;
    if (ends.some((one) => (one.get(`${topic}-${partition}`) ?? -1) > position)) return unknown;
    return Math.min(idle, ...writers.flatMap((stage) => [this.#timeOf(stage), this.#timeOfOthers(stage.plan.id)]));
  }

  /** Returns the lowest timestamp that this thread may still append to the topics of a stage. */
  #timeOf(stage: Stage): number {
    const { lane, writes, taskIds, moved } = stage;
    if (lane.tasks.length < taskIds.length) stage.time = unknown;
    else if (!lane.isOrdered) stage.time = idle;
    else
      stage.time = Math.max(
        writes.acknowledgedUntil,
        Math.min(lane.nextTimestamp, writes.pendingTimestamp(lane.tasks)),
      );
    return Math.min(stage.time, moved?.time ?? idle);
  }

  #timeOfOthers(id: number): number {
    if (this.#others.size < this.#context.settings.threads - 1) return unknown;
    return Math.min(idle, ...Array.from(this.#others.values(), ({ times }) => times.get(id) ?? unknown));
  }

  #isCatchingUp(): boolean {
    const nowMs = this.#nowMs();
    const isRestoring = this.stages.some(({ lane, taskIds }) => lane.tasks.length < taskIds.length);
    return isRestoring || this.#lanes.some(({ backlogAtMs }) => nowMs - backlogAtMs < waitMaxMs / 10);
  }

  #nowMs(): number {
    return this.#context.runtime.clock.monotonicMs();
  }
}

function isOf({ id }: GroupOrder, taskId: string): boolean {
  return taskId.startsWith(`${id}_`);
}
