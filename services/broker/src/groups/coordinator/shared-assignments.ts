import { type Clock, type Steps, sleep, type Timers } from '@naru/runtime';
import type { GroupShard } from './group-shard.ts';

interface LargeGroup<Records> {
  readonly id: string;
  readonly membersCount: number;
  readonly needsAssignment: boolean;
  assign(): Steps<Records>;
}

interface SharedAssignmentsOptions<Group, Records> {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Runs before each assignment. */
  readonly prepare?: (group: Group) => Promise<void>;
  readonly write: (shard: GroupShard, group: Group, records: Records) => void;
}

interface Turns {
  running: Promise<void>;
  next: Promise<void> | undefined;
  notBeforeMs: number;
}

/** Every member writes a record for each assignment, so a larger group waits longer for the next one. */
const pauseMsPerMember = 2;
const pauseMsMax = 1_000;

/** Computes the target assignments of large groups as long work. Changes that arrive together share one. */
export class SharedAssignments<Group extends LargeGroup<Records>, Records> {
  readonly #options: SharedAssignmentsOptions<Group, Records>;
  readonly #turns = new WeakMap<Group, Turns>();

  constructor(options: SharedAssignmentsOptions<Group, Records>) {
    this.#options = options;
  }

  /**
   * Resolves after an assignment that begins after this call, or returns undefined if the group needs none. If its
   * records cannot be written, the next heartbeat requests another one.
   */
  request(shard: GroupShard, group: Group): Promise<void> | undefined {
    if (!group.needsAssignment || !shard.holds(group)) return undefined;
    const turns = this.#turns.get(group) ?? { running: Promise.resolve(), next: undefined, notBeforeMs: 0 };
    this.#turns.set(group, turns);
    turns.next ??= turns.running.then(() => this.#run(shard, group, turns));
    turns.running = turns.next;
    return turns.next;
  }

  async #run(shard: GroupShard, group: Group, turns: Turns): Promise<void> {
    const { clock, timers, prepare } = this.#options;
    if (turns.notBeforeMs > clock.monotonicMs()) await sleep(timers, turns.notBeforeMs - clock.monotonicMs());
    turns.next = undefined;
    if (!shard.holds(group) || !group.needsAssignment) return;
    await prepare?.(group);
    await shard.work(this.#assign(shard, group));
    turns.notBeforeMs = clock.monotonicMs() + Math.min(pauseMsMax, pauseMsPerMember * group.membersCount);
  }

  *#assign(shard: GroupShard, group: Group): Steps {
    const records = yield* group.assign();
    if (shard.holds(group)) this.#options.write(shard, group, records);
  }
}
