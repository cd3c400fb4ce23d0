import { once } from 'node:events';
import type { Producer } from '@naru/client';
import { type Awaitable, type SourceItem, transaction } from '../api/connector.ts';
import { ConnectError } from '../api/errors.ts';
import type { SourcePosition } from '../api/record.ts';
import { writesReadableKeys } from '../earlier/key-forms.ts';
import { type ConnectorOffset, ConnectorOffsets, checkStorable, coalesced, isSourceFields } from '../offsets/store.ts';
import { offsetRecord } from '../offsets/topic-store.ts';
import { isSame, YieldedPositions } from '../offsets/yielded-positions.ts';
import { resultOf } from '../plugins/call-results.ts';
import type { SourcePlan } from '../plugins/plan.ts';
import { Announcer } from '../repairs/announcer.ts';
import type { StoredRequest } from '../repairs/notes.ts';
import { SuspensionGuard } from '../repairs/suspension-guard.ts';
import { interrupted } from './control.ts';
import { createPipeline, type Pipeline, StageFailure } from './pipeline.ts';
import { SourceWriter } from './source-writer.ts';
import { counter, patientProducer, type TaskScope, transactionalId } from './task.ts';

const transactionMarginMs = 60_000;

/** When a transaction ends. Undefined without exactly-once delivery. */
type Boundary = SourcePlan['source']['transaction.boundary'] | undefined;

/** Runs a source task until it is stopped or fails. */
export async function runSource(scope: TaskScope<SourcePlan>): Promise<void> {
  const { client, plan, spec, host, environment, lifetime } = scope;
  const { settings } = environment;
  const boundary =
    settings['exactly.once.source.support'] === 'enabled' ? plan.source['transaction.boundary'] : undefined;
  const ownIntervalMs = boundary === 'interval' ? plan.source['transaction.boundary.interval.ms'] : undefined;
  const intervalMs = ownIntervalMs ?? settings['offset.flush.interval.ms'];
  const producer = client.producer({
    ...patientProducer,
    'client.id': `connector-producer-${spec.connector}-${spec.task}`,
    ...(boundary && { 'transactional.id': transactionalId(environment, spec.connector, spec.task) }),
    ...(boundary === 'interval' && { 'transaction.timeout.ms': intervalMs + transactionMarginMs }),
    ...plan.clients.producer,
  });
  if (boundary !== undefined) {
    // An outdated task must not fence its successor, and it may become outdated while its producer is initialized.
    await host.confirm();
    await producer.initTransactions();
    await host.confirm();
  }
  const offsets = await host.readOffsets();
  const stored = new ConnectorOffsets(spec.connector, offsets);
  const hasEarlierKeys = writesReadableKeys(plan) && !(await host.adoptReadableKeys(offsets.length > 0));
  const pipeline = await createPipeline(plan, scope.log, scope.context.warnings, hasEarlierKeys);
  const requests = plan.connector.repairsTables ? (await host.readNotes()).requests : undefined;
  if (!lifetime.isClosing)
    await new SourceRun(scope, { pipeline, producer, stored, boundary, requests }).run(intervalMs);
}

interface SourceParts {
  readonly pipeline: Pipeline;
  readonly producer: Producer;
  readonly stored: ConnectorOffsets;
  readonly boundary: Boundary;
  /** Undefined if the connector repairs no tables. */
  readonly requests: readonly StoredRequest[] | undefined;
}

/**
 * A position is noted after its record is sent. A commit takes the noted positions, waits until the producer has
 * flushed, and then stores them, so an offset is never stored before an earlier record is acknowledged. With
 * exactly-once delivery, the positions are sent in the transaction of their records instead.
 */
class SourceRun {
  readonly #scope: TaskScope<SourcePlan>;
  readonly #parts: SourceParts;
  readonly #writer: SourceWriter;
  readonly #repairs: Announcer | undefined;
  readonly #guard: SuspensionGuard | undefined;
  readonly #listeners: ((position: SourcePosition) => Awaitable<void>)[] = [];
  readonly #commit = coalesced(() => this.#commitNow().then(() => this.#noteSettled()));
  readonly #positions = new YieldedPositions();
  #isInTransaction = false;
  /** The poll that is partly written. A transaction must not end then, unless the connector ends it. */
  #poll: { readonly items: readonly SourceItem[]; next: number } | undefined;
  #isCommitDue = false;
  #readAtCommit = 0;
  #writing: Promise<void> | undefined;
  #committing: Promise<void> | undefined;

  constructor(scope: TaskScope<SourcePlan>, parts: SourceParts) {
    this.#scope = scope;
    this.#parts = parts;
    this.#writer = new SourceWriter(scope, parts.pipeline, parts.producer, parts.boundary !== undefined);
    const repairs = parts.requests && new Announcer(scope, parts.requests, () => this.#commitYielded());
    this.#repairs = repairs;
    this.#writer.repairs = repairs;
    if (repairs) parts.pipeline.reportLosses((loss) => repairs.noteChanged(loss));
    if (repairs && !repairs.isExactlyOnce) this.#guard = new SuspensionGuard(scope, (topic) => repairs.noteLate(topic));
  }

  async run(intervalMs: number): Promise<void> {
    const { control, lifetime, host } = this.#scope;
    const { boundary } = this.#parts;
    host.onEvent('started');
    const reading = this.#read().catch((error) => control.fail(error));
    for (let isPaused = false; !lifetime.isClosing; ) {
      if (isPaused !== control.isPaused) host.onEvent(control.isPaused ? 'paused' : 'started');
      isPaused = control.isPaused;
      await control.wait(Math.max(1, intervalMs));
      const isBusy = this.#poll || this.#committing || this.#isInTransaction || !this.#positions.isEmpty;
      if (!isBusy) this.#scope.count(counter.settled);
      if (!lifetime.isClosing) this.#requestCommit();
    }
    await this.#writing?.catch((error) => control.fail(error));
    // The connector's signal is aborted after the last commit, so that its listeners can still confirm the position.
    const isAtBoundary = boundary !== 'connector' && !this.#poll && control.failure === undefined;
    await (boundary === undefined || isAtBoundary ? this.#commit() : this.#committing)?.catch((error) =>
      control.fail(error),
    );
    lifetime.abort();
    await reading;
  }

  async #read(): Promise<void> {
    const { control, lifetime, plan, context } = this.#scope;
    const polls = plan.connector.read({
      ...context,
      offsets: {
        get: (partition) => this.#parts.stored.get(partition),
        onCommitted: (listener) => void this.#listeners.push(listener),
      },
      errors: { report: (error) => this.#report(error) },
      requestCommit: () => this.#requestCommit(),
      producerSettings: plan.clients.producer,
      producer: { compress: (...values) => this.#parts.producer.compress(...values) },
      repairs: this.#repairs,
    });
    for await (const poll of polls) {
      try {
        while (control.isPaused && !lifetime.isClosing) await control.wait();
        this.#writing = this.#writePoll(Array.isArray(poll) ? poll : [poll as SourceItem]);
        await this.#writing;
      } catch (error) {
        control.fail(error);
      }
      if (lifetime.isClosing) {
        if (!lifetime.aborted.aborted) await once(lifetime.aborted, 'abort');
        return;
      }
      await context.clock.yield();
    }
    this.#requestCommit();
  }

  async #writePoll(items: readonly SourceItem[]): Promise<void> {
    const { control, lifetime, context } = this.#scope;
    const { boundary } = this.#parts;
    while (boundary !== undefined && this.#committing !== undefined) await this.#committing;
    if (this.#guard !== undefined) await this.#guard.isCurrent();
    if (lifetime.isClosing) return;
    const poll = { items, next: 0 };
    this.#poll = poll;
    // Whether the noted offsets cover all written records. Otherwise a stop completes the poll, to prevent duplicates.
    let isCovered = boundary === undefined;
    for (; poll.next < items.length; poll.next++) {
      const turn = context.clock.yield();
      if (turn !== undefined) await turn;
      if (control.hasFailed) return;
      if (lifetime.isClosing && isCovered && !this.#positions.isSharedWith(items.slice(poll.next))) return;
      const item = items[poll.next];
      if (typeof item === 'string' && Object.hasOwn(transaction, item)) {
        if (boundary === 'connector') await this.#endTransaction(item);
        continue;
      }
      if (!isItem(item))
        throw new ConnectError('a source must yield records with a value, or positions with an offset');
      if (item.partition !== undefined && this.#positions.isEmpty) checkStorable(item as ConnectorOffset);
      if ('value' in item) {
        if (boundary !== undefined && !this.#isInTransaction) await this.#begin();
        const room = this.#writer.write(item);
        this.#guard?.noteRecord(item.topic ?? '');
        if (room !== undefined) await room;
      }
      if (item.offset === null) this.#parts.stored.remove(item.partition);
      if (item.partition === undefined || !this.#positions.note(item as ConnectorOffset)) isCovered = false;
    }
    this.#poll = undefined;
    if (boundary === 'poll' || this.#isCommitDue) this.#requestCommit();
  }

  #report(error: unknown): void {
    const { plan, control } = this.#scope;
    try {
      const failure = new StageFailure({ stage: 'TASK_POLL', plugin: plan.common['connector.class'] }, error);
      this.#writer.tolerance.skip(failure, undefined);
    } catch (refusal) {
      control.fail(refusal);
      throw refusal === interrupted ? error : refusal;
    }
  }

  /** Starts a commit as soon as neither a poll nor another commit is in the way. */
  #requestCommit(): void {
    const { control, lifetime } = this.#scope;
    const { boundary } = this.#parts;
    if (boundary === 'connector' || lifetime.isClosing) return;
    this.#isCommitDue = this.#committing !== undefined || (boundary !== undefined && this.#poll !== undefined);
    if (this.#isCommitDue) return;
    this.#committing = this.#commit()
      .catch((error) => control.fail(error))
      .then(() => {
        this.#committing = undefined;
        if (this.#isCommitDue) this.#requestCommit();
      });
  }

  /** Called between polls. A commit that is already running may lack the last of them. */
  async #commitYielded(): Promise<void> {
    await this.#committing;
    this.#requestCommit();
    await this.#committing;
    if (this.#scope.lifetime.isClosing) throw interrupted;
  }

  async #begin(): Promise<void> {
    await this.#parts.producer.beginTransaction();
    this.#isInTransaction = true;
  }

  /** After an abort, the offsets still advance, so that the discarded records are not read again. */
  async #endTransaction(end: 'commit' | 'abort'): Promise<void> {
    if (end === transaction.abort && this.#isInTransaction) {
      this.#isInTransaction = false;
      // An abort would fail the records that are still buffered.
      await this.#parts.producer.flush();
      await this.#parts.producer.abortTransaction();
      this.#writer.endTransaction(false);
    }
    this.#committing = this.#commit();
    await this.#committing;
    this.#committing = undefined;
  }

  /** Commits continue while a poll is stuck at one record, as in a converter, but they are no progress. */
  #noteSettled(): void {
    const read = this.#scope.spec.counters[counter.read] as number;
    const isStuck = this.#poll !== undefined && read === this.#readAtCommit;
    if (!isStuck && !this.#scope.control.hasFailed) this.#scope.count(counter.settled);
    this.#readAtCommit = read;
  }

  async #commitNow(): Promise<void> {
    const { host, environment } = this.#scope;
    const { producer, stored, boundary } = this.#parts;
    const unwritten = boundary === undefined ? this.#poll?.items.slice(this.#poll.next) : undefined;
    const positions = this.#positions.take(unwritten ?? []);
    const offsets = positions.map((position) => stored.toStored(position));
    if (boundary === undefined) {
      const flush = (): Promise<void> => producer.flush();
      const isReplaced = (await (this.#guard?.flush(flush) ?? flush())) === false;
      await this.#repairs?.noted;
      if (isReplaced || this.#writer.hasLostRecord || offsets.length === 0) return;
      await this.#scope.storeGaps();
      await host.writeOffsets(offsets);
    } else {
      if (!this.#isInTransaction && offsets.length === 0) return;
      if (!this.#isInTransaction) await this.#begin();
      const topic = environment.settings['offset.storage.topic'] as string;
      // Storing a warning reads the offsets topic to its end, so it would wait for the offsets of this transaction.
      await Promise.all([this.#repairs?.noted, this.#scope.storeGaps()]);
      // The commit fails if one of these records has failed.
      for (const offset of offsets) producer.send(offsetRecord(topic, offset), () => {});
      await producer.commitTransaction();
      this.#isInTransaction = false;
      this.#writer.endTransaction(true);
    }
    this.#scope.count(counter.commits);
    if (positions.some(({ partition, offset }) => !isSame(offset, { ...stored.get(partition) })))
      this.#scope.count(counter.advances);
    for (const { given, partition, offset } of positions) {
      if (offset === null) continue;
      // The store keeps these objects.
      for (const listener of this.#listeners) {
        const position = { partition: isSame(given, partition) ? given : { ...partition }, offset: { ...offset } };
        await resultOf(listener(position), 'the listener of onCommitted', this.#scope.context.signal);
      }
    }
  }
}

/** A missing value must not become a tombstone, and a partition without an offset could not be stored. */
function isItem(item: unknown): item is Exclude<SourceItem, string> {
  if (!isSourceFields(item)) return false;
  if (item.partition === undefined && item.offset === undefined) return item.value !== undefined;
  if (!isSourceFields(item.partition)) return false;
  if (item.value !== undefined) return isSourceFields(item.offset);
  return !('value' in item) && (item.offset === null || isSourceFields(item.offset));
}
