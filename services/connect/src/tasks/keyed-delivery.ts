import type { Consumer, TopicPartition } from '@naru/client';
import type { AssignedPartition } from '../api/connector.ts';
import {
  CopyError,
  FencedError,
  type KeyedHost,
  type KeyedTask,
  notBeyond,
  UnacceptedError,
} from '../api/keyed-sink.ts';
import { partitionKey } from '../api/partition-key.ts';
import type { SinkRecord, TopicOffset } from '../api/record.ts';
import type { SinkPlan } from '../plugins/plan.ts';
import { messageOf } from '../plugins/secrets.ts';
import { topicRouter } from '../repairs/routes.ts';
import { SinkClaims } from './sink-claims.ts';
import { SinkGaps } from './sink-gaps.ts';
import { SinkPartition } from './sink-partition.ts';
import { SinkRepairs } from './sink-repairs.ts';
import { isRetriable, RecordFailure, sinkGroupId, type TaskScope } from './task.ts';

/** The intervals of `maintain`, while something waits for it and otherwise. */
const [busyMs, quietMs] = [250, 1_000];
/** The pause before a refused record is tried again. A source needs less than this to announce a repair. */
const holdMs = 5_000;
const traceMs = 30_000;
/** How long, and how many, records may wait for a conflicting row to change. */
const [postponeMs, postponedMax] = [30_000, 1_000];

/** The consumer of a sink, with the records that it has polled and not delivered. */
export interface Reader {
  readonly consumer: Consumer;
  /** Returns the offset of the first record that is not delivered. */
  positionOf(partition: TopicPartition): Promise<bigint>;
  /** Continues at the offset. The polled records before it are delivered only with `keepsEarlier`. */
  moveTo(next: TopicOffset, keepsEarlier: boolean): void;
  applyPause(): void;
}

/** Serves a sink that replaces rows: it claims partitions, follows repairs, and holds up refused records. */
export class KeyedDelivery {
  readonly #scope: TaskScope<SinkPlan>;
  readonly #reader: Reader;
  readonly #claims: SinkClaims;
  readonly #repairs: SinkRepairs;
  readonly #partitions = new Map<string, SinkPartition>();
  /** The records that the sink has left out, and since when. */
  #postponed = new Map<SinkRecord, number>();
  #task!: KeyedTask;
  /** Only for a sink that keeps a copy. */
  #gaps: SinkGaps | undefined;
  #isUnfenced = false;
  #maintainAtMs = 0;
  #tracedAtMs: number | undefined;

  constructor(scope: TaskScope<SinkPlan>, reader: Reader) {
    this.#scope = scope;
    this.#reader = reader;
    this.#claims = new SinkClaims(scope, reader.consumer);
    this.#repairs = new SinkRepairs(scope, reader.consumer);
  }

  get host(): KeyedHost {
    const { plan, spec, context } = this.#scope;
    return {
      group: sinkGroupId(spec.connector, plan.clients),
      skipsRecords: plan.errors['errors.tolerance'] === 'all',
      routing: JSON.stringify(plan.transforms.map(({ name, properties }) => [name, properties])),
      routes: () => {
        const route = topicRouter(plan.transforms);
        return new Map(this.#reader.consumer.subscription().map((topic) => [topic, route(topic)]));
      },
      hasRepair: (topic) => this.#repairs.of({ topic }) !== undefined,
      checkAccess: (topic) => this.#repairs.checkAccess(topic),
      warn: (topic, difference) => this.#repairs.warn(topic, difference),
      ask: (topic, difference) => this.#repairs.ask(topic, difference),
      checkRepairs: () => this.#repairs.refresh().then(() => this.#checkRepairs()),
      noteUnread: (origin) => this.noteUnread(origin),
      lacksRecords: (topic) => this.#repairs.lacksRecords(topic),
      confirm: async (partitions) => this.#claims.confirm(this.stamp(await this.#positionsOf(partitions))),
      warnOfNoFence: async (cause, steps) => {
        this.#isUnfenced = true;
        await context.warnings?.raise({
          id: 'fencing',
          message: `the target cannot reject late or repeated writes (${cause}); fencing.enabled=false accepts this`,
          steps: [...steps, { kind: 'manual', text: 'Restart the tasks of this connector.' }],
        });
      },
    };
  }

  get held(): TopicPartition[] {
    return [...this.#partitions.values()].filter(({ hold }) => hold?.untilMs !== undefined);
  }

  /** The longest time for which a poll may delay `maintain`. */
  get pollMs(): number {
    const isBusy =
      this.#postponed.size > 0 ||
      [...this.#partitions.values()].some((one) => one.state === 'repairing' || one.state === 'released' || one.hold);
    return isBusy ? busyMs : quietMs;
  }

  async start(task: KeyedTask): Promise<void> {
    this.#task = task;
    if (!task.copyOf) return;
    const reset = this.#scope.plan.clients.consumer['auto.offset.reset'] ?? 'earliest';
    this.#gaps = new SinkGaps(this.#reader.consumer, this.#repairs, reset === 'earliest');
    await this.#repairs.refresh();
  }

  open(partitions: readonly AssignedPartition[]): void {
    for (const one of partitions) this.#partitions.set(partitionKey(one), new SinkPartition(one));
  }

  /** The target has the records before this offset, whatever the group has committed. */
  resumeAt(next: TopicOffset): void {
    this.#gaps?.reach([next]);
  }

  async noteUnread(origin: TopicOffset): Promise<void> {
    if (this.#partitions.get(partitionKey(origin))?.state === 'repairing')
      await this.#repairs.warnOfUnread(origin.topic);
  }

  close(partitions: readonly TopicPartition[]): void {
    for (const { topic, partition } of partitions) {
      this.#partitions.delete(partitionKey({ topic, partition }));
      this.#claims.forget({ topic, partition });
      this.#gaps?.forget({ topic, partition });
      this.#dropPostponed({ topic, partition, offset: 0n });
    }
  }

  /** Lowers offsets to the postponed records. */
  written(offsets: readonly TopicOffset[]): TopicOffset[] {
    return notBeyond(offsets, [...this.#postponed.keys()]);
  }

  /** Prepares the offsets of a commit. */
  stamp(offsets: readonly TopicOffset[]): TopicOffset[] {
    return this.#claims.stamp(this.written(offsets));
  }

  /** A commit without a claim would end the lineage, and one beyond an unchecked gap would hide a loss. */
  async committable(offsets: readonly TopicOffset[]): Promise<TopicOffset[]> {
    const claimed = offsets.filter((one) => this.#partitions.get(partitionKey(one))?.repairId !== undefined);
    return this.stamp((await this.#gaps?.before(claimed)) ?? claimed);
  }

  /** Claims those of the partitions, and of the postponed records, that need it. This can move the reader. */
  async claim(wanted: readonly TopicPartition[]): Promise<void> {
    const partitions = this.#withPostponed(wanted).filter((one) => !one.isClaimed || this.#hasNewRepair(one));
    if (partitions.length === 0) return;
    const repairs = partitions.map((one) => this.#repairs.of(one));
    const readable = new Set();
    for (const repair of new Set(repairs))
      if (repair && !repair.isShared && (await this.#repairs.isReadable(repair))) readable.add(repair);
    const positions = await this.#positionsOf(partitions);
    const starts = (await this.#gaps?.before(positions)) ?? positions;
    const requests = notBeyond(starts, [...this.#postponed.keys()]).map((one, i) => ({
      ...one,
      repair: readable.has(repairs[i]) ? repairs[i] : undefined,
    }));
    const hadSteps = this.#task.stepsForRepairs !== undefined;
    const outcomes = await this.#claims.claim(this.#task, requests);
    // The target has begun to store claims, and lacks those of the other partitions.
    if (hadSteps && !this.#task.stepsForRepairs) for (const one of this.#partitions.values()) one.release();
    const isFirst = partitions.some(({ repairId }) => repairId === undefined);
    for (const [i, outcome] of outcomes.entries()) {
      const moves = outcome.offset !== positions[i]!.offset && outcome.offset !== starts[i]!.offset;
      this.#dropPostponed({ ...outcome, offset: 0n });
      if (moves) this.#reader.moveTo(outcome, false);
      partitions[i]!.onClaimed(repairs[i]?.id ?? 0, outcome.grant?.isRepairing ?? false, moves);
    }
    this.#reader.applyPause();
    if (isFirst && (!this.#isUnfenced || outcomes[0]?.grant)) await this.#scope.context.warnings?.clear('fencing');
    if (this.#task.copyOf === undefined) return;
    await this.#repairs.onClaimed(outcomes, repairs, this.#task);
    await this.#gaps?.onClaimed(outcomes);
  }

  /** Returns false if nothing was written, and the reader's records must be claimed and delivered again. */
  async write(records: readonly SinkRecord[], ends: readonly TopicOffset[]): Promise<boolean> {
    const partitions = this.#withPostponed(ends);
    if (!partitions.every(({ isClaimed }) => isClaimed)) return false;
    const positions = await this.#positionsOf(partitions);
    await this.#gaps?.check(positions);
    if (this.#task.write === undefined) {
      if (records.length > 0) await this.#task.put(records);
      this.#gaps?.reach(ends);
      return true;
    }
    const [nowMs, waiting] = [this.#nowMs(), this.#postponed];
    const mayPostpone = waiting.size <= postponedMax && [...waiting.values()].every((ms) => nowMs - ms < postponeMs);
    const all = [...ends, ...positions.slice(ends.length)];
    try {
      const postponed = await this.#task.write([...waiting.keys(), ...records], all, mayPostpone);
      this.#postponed = new Map(postponed.map((record) => [record, waiting.get(record) ?? nowMs]));
    } catch (error) {
      if (error instanceof FencedError) this.#release(error);
      else if (error instanceof CopyError && error.origin) await this.#hold(error, error.origin);
      else throw error;
      return false;
    }
    this.#gaps?.reach(all);
    for (const end of records.length + waiting.size > 0 ? notBeyond(all, [...this.#postponed.keys()]) : []) {
      const one = this.#partitions.get(partitionKey(end))!;
      one.onWritten(end.offset);
      if (one.hold === undefined) await this.#repairs.clear(end.topic, `held-${end.partition}`);
    }
    return true;
  }

  /** Runs between batches. It ends holds, retries postponed records, and moves repairs on while no records arrive. */
  async maintain(): Promise<void> {
    if (this.#nowMs() < this.#maintainAtMs) return;
    const partitions = [...this.#partitions.values()];
    for (const one of partitions) one.endPause(this.#nowMs());
    this.#reader.applyPause();
    // An outage of the topic of repairs must not delay the records of the others.
    if (this.#task.copyOf || this.#task.checkRepair) void this.#repairs.refresh();
    this.#checkRepairs();
    if (this.#repairs.hasAny && (await this.#task.needsClaims?.())) for (const one of partitions) one.release();
    await this.claim(partitions.filter((one) => one.state === 'released' || this.#hasNewRepair(one)));
    await this.#passGaps(partitions);
    const repairing = partitions.filter(({ state }) => state === 'repairing');
    // The write stores the positions after transaction markers, and fails if another task has restarted the repair.
    if (repairing.length + this.#postponed.size > 0 && (await this.write([], await this.#positionsOf(repairing))))
      for (const one of repairing)
        if (one.state === 'repairing' && one.finishAtMs <= this.#nowMs()) await this.#finish(one);
    const stop = await this.#repairs.traceOf(partitions);
    if (stop !== undefined && !this.#mayWait) throw new RecordFailure(stop);
    this.#showTrace(stop ?? partitions.find(({ hold }) => hold?.trace)?.hold?.trace);
    this.#maintainAtMs = this.#nowMs() + this.pollMs;
  }

  #checkRepairs(): void {
    for (const one of this.#task.checkRepair ? this.#partitions.values() : []) {
      const repair = this.#repairs.of(one);
      if (repair) this.#task.checkRepair?.(repair);
    }
  }

  /**
   * Whether the task goes on with other topics while one is stopped. Each attempt at a refused record would repeat the
   * dead letters after it, and a limit on restarts asks for a failure.
   */
  get #mayWait(): boolean {
    const { sink, errors } = this.#scope.plan;
    const hasOthers = this.#reader.consumer.subscription().length > 1;
    return hasOthers && !sink['errors.deadletterqueue.topic.name'] && errors['errors.restart.max'] < 0;
  }

  /** Finds a loss that no record follows. It also passes transaction markers, whose expiry would look like a loss. */
  async #passGaps(partitions: readonly SinkPartition[]): Promise<void> {
    // The position of a partition without a lag may be unknown, and waiting for it would delay the others.
    const { consumer } = this.#reader;
    const known = await this.#positionsOf(partitions.filter((one) => consumer.currentLag(one) !== undefined));
    await this.claim(known.filter((one) => one.offset > (consumer.knownCommitted(one) ?? 0n)));
    const gaps = (await this.#gaps?.among(known)) ?? [];
    if (gaps.length === 0) return;
    await this.claim(gaps);
    await this.write([], await this.#positionsOf(gaps));
  }

  /** With a trace, alerts count the task as failing. It is repeated, because the end of any retry removes it. */
  #showTrace(trace: string | undefined): void {
    const { host, secrets } = this.#scope;
    if (trace === undefined) {
      if (this.#tracedAtMs !== undefined) host.onEvent('delivered');
      this.#tracedAtMs = undefined;
    } else if (this.#tracedAtMs === undefined || this.#nowMs() - this.#tracedAtMs > traceMs) {
      host.onRetry(secrets.redact(trace));
      this.#tracedAtMs = this.#nowMs();
    }
  }

  async #finish(own: SinkPartition): Promise<void> {
    const { topic } = own;
    const repair = this.#repairs.of(own);
    const siblings = [...this.#partitions.values()].filter((one) => one.topic === topic);
    try {
      if (repair === undefined || !(await this.#task.finishRepair?.(own, repair))) return;
      for (const one of siblings) if (one.state === 'repairing') one.onRepaired();
      await this.#repairs.onRepaired(topic);
    } catch (error) {
      if (error instanceof FencedError) return this.#release(error);
      if (isRetriable(error) || this.#scope.lifetime.isClosing) throw error;
      for (const one of siblings) one.finishAtMs = this.#nowMs() + holdMs;
      if (error instanceof UnacceptedError) return;
      const message = `the stale rows of ${topic} cannot be removed: ${messageOf(error)}`;
      const steps = error instanceof CopyError ? error.steps : [];
      await this.#repairs.stop(topic, { id: 'repair', message, steps, repair: [topic] }, false);
    }
  }

  /** Pauses the partition of a refused record, so that the others continue. */
  async #hold(error: CopyError, origin: TopicOffset): Promise<void> {
    const { topic, partition, offset } = origin;
    const one = this.#partitions.get(partitionKey(origin))!;
    const id = `held-${partition}`;
    const message = `the record at offset ${offset} of ${topic}-${partition} cannot be written: ${error.message}`;
    const isRepeated = one.hold?.offset === offset || Boolean(this.#scope.spec.suspects);
    if (isRepeated) await this.#repairs.warn(topic, { id, message, steps: error.steps });
    else await this.#repairs.notify(topic, id, `${message}; the sink waits for a repair by the source`);
    const trace = isRepeated ? `${message}; ${this.#repairs.advice(origin, error.steps)}` : undefined;
    if (isRepeated && !this.#mayWait) throw new RecordFailure(trace);
    one.onRefused({ offset, untilMs: this.#nowMs() + holdMs, trace });
    this.#dropPostponed(origin);
    this.#reader.moveTo({ topic, partition, offset }, true);
    this.#reader.applyPause();
  }

  #release({ partitions }: FencedError): void {
    const topics = new Set(partitions.map(({ topic }) => topic));
    for (const one of this.#partitions.values()) if (topics.has(one.topic)) one.release();
  }

  #hasNewRepair(one: SinkPartition): boolean {
    return (this.#repairs.of(one)?.id ?? 0) > (one.repairId ?? 0);
  }

  /** Returns these partitions in their order, and then the others that have postponed records. */
  #withPostponed(partitions: readonly TopicPartition[]): SinkPartition[] {
    const keys = new Set(
      [...partitions, ...Array.from(this.#postponed.keys(), ({ origin }) => origin)].map(partitionKey),
    );
    return Array.from(keys, (key) => this.#partitions.get(key)!);
  }

  #dropPostponed(from: TopicOffset): void {
    for (const record of this.#postponed.keys())
      if (partitionKey(record.origin) === partitionKey(from) && record.origin.offset >= from.offset)
        this.#postponed.delete(record);
  }

  async #positionsOf(partitions: readonly AssignedPartition[]): Promise<(AssignedPartition & TopicOffset)[]> {
    const positions = [];
    for (const { topic, topicId, partition } of partitions)
      positions.push({ topic, topicId, partition, offset: await this.#reader.positionOf({ topic, partition }) });
    return positions;
  }

  #nowMs(): number {
    return this.#scope.environment.runtime.clock.monotonicMs();
  }
}
