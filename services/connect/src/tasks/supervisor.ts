import { TopicAuthorizationError } from '@naru/client';
import { Lifetime } from '@naru/client/internal';
import type { Logger } from '@naru/observability';
import { backoffMs, type Timer } from '@naru/runtime';
import type { OffsetStore } from '../offsets/store.ts';
import { TaskOffsets } from '../offsets/task-offsets.ts';
import { errorSettings, sourceSettings } from '../plugins/connector-settings.ts';
import { Form } from '../plugins/form.ts';
import { Secrets } from '../plugins/secrets.ts';
import { Notes } from '../repairs/notes.ts';
import type { Environment } from '../worker/environment.ts';
import type { RunningTask, TaskAssignment, TaskStatus } from '../worker/worker.ts';
import { Repetitions } from './repetitions.ts';
import { Standstill } from './standstill.ts';
import {
  counter,
  firstRetryMs,
  isRetriable,
  type TaskEvent,
  type TaskFailure,
  type TaskHost,
  type TaskRun,
  type TaskSpec,
} from './task.ts';

/** A restarted task counts as running when it has delivered a record, or has not failed again for this time. */
const probationMs = 5_000;
/** A failure is not consecutive if the task has committed records since the last one, or has run this long. */
const stableMs = 300_000;
const repetitionNotice = 'Each restart would write the same records again: correct the cause, and restart the task.';

/** A worker that runs only sinks may lack access to the offsets topic, which must not stop them. */
function ifForbidden<T>(fallback: () => T): (error: unknown) => T {
  return (error) => {
    if (error instanceof TopicAuthorizationError) return fallback();
    throw error;
  };
}

export interface SupervisorParts {
  readonly environment: Environment;
  readonly store: OffsetStore;
  readonly log: Logger;
  run(spec: TaskSpec, host: TaskHost): TaskRun;
  onStopped(): void;
}

/** Runs a task again after each failure, and reports its status. */
export class Supervisor implements RunningTask {
  readonly spec: TaskSpec;
  readonly gauges = new Map<string, number>();
  status: TaskStatus = { state: 'UNASSIGNED' };
  restarts = 0;
  readonly #assignment: TaskAssignment;
  readonly #parts: SupervisorParts;
  readonly #lifetime: Lifetime;
  readonly #ended: Promise<void>;
  /** The warnings that could only be logged. */
  readonly #unstored = new Set<string>();
  #run: TaskRun | undefined;
  #probation: Timer | undefined;
  #standstill: TaskStatus['standstill'];
  #isPaused: boolean;
  #wake = (): void => {};

  constructor(assignment: TaskAssignment, parts: SupervisorParts) {
    const { connector, task, taskCount, config } = assignment;
    const bytes = Object.keys(counter).length * Float64Array.BYTES_PER_ELEMENT;
    this.spec = { connector, task, taskCount, config, counters: new Float64Array(new SharedArrayBuffer(bytes)) };
    this.#assignment = assignment;
    this.#parts = parts;
    this.#lifetime = new Lifetime(parts.environment.runtime.timers);
    this.#isPaused = assignment.isPaused;
    // The herder receives the first status after it has received this object.
    this.#ended = Promise.resolve().then(() => this.#supervise());
  }

  setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    this.#run?.command(isPaused ? 'pause' : 'resume');
    this.#wake();
  }

  resetTopics(): void {
    this.#run?.command('resetTopics');
  }

  stop(): Promise<void> {
    this.#lifetime.close();
    this.#run?.command('stop');
    this.#wake();
    return this.#ended;
  }

  async #supervise(): Promise<void> {
    const { environment, log } = this.#parts;
    const { clock } = environment.runtime;
    const form = new Form(this.spec.config, environment.references, new Secrets());
    const { config } = form.read('', '', { config: errorSettings });
    const restartsMax = config['errors.restart.max'];
    const { counters } = this.spec;
    const repetitions = new Repetitions();
    const watch = this.#watch(form);
    let suspects = 0;
    let failures = 0;
    let sinceMs = 0;
    while (!this.#lifetime.isClosing) {
      if (this.#isPaused) {
        this.#report({ state: 'PAUSED' });
        await this.#wait();
        continue;
      }
      counters[counter.uncommitted] = 0;
      const before = [...counters];
      const startMs = clock.monotonicMs();
      const failure = await this.#runOnce(suspects, watch);
      if (this.#lifetime.isClosing && failure !== undefined)
        log.warn({ err: failure.error }, 'the task failed as it stopped');
      if (this.#lifetime.isClosing || failure === undefined) continue;
      const added = (index: number): number => (counters[index] as number) - (before[index] as number);
      const hasAdvanced = added(counter.written) > 0 && added(counter.advances) > 0;
      const wasStable = clock.monotonicMs() - startMs > stableMs;
      const isPermanent = failure.restart === 'limited';
      const repeats =
        isPermanent && repetitions.note(failure, { produced: added(counter.produced), hasAdvanced, wasStable });
      suspects = isPermanent ? added(counter.uncommitted) : 0;
      if (hasAdvanced || wasStable) failures = 0;
      if (failures === 0) sinceMs = clock.wallMs();
      const isAtLimit = restartsMax >= 0 && failures >= restartsMax;
      const isFinal = failure.restart === 'never' || repeats || (isPermanent && isAtLimit);
      const trace = `${failure.error.stack}${repeats ? `\n${repetitionNotice}` : ''}`;
      const delayMs = backoffMs(failures++, firstRetryMs, config['errors.restart.delay.max.ms']);
      this.#report({ state: isFinal ? 'FAILED' : 'RESTARTING', trace, sinceMs });
      if (isFinal) {
        log.error({ err: failure.error }, 'the task has failed and will not restart by itself');
        while (!this.#lifetime.isClosing) await this.#wait();
      } else {
        log.error({ err: failure.error, failures, delayMs }, 'the task has failed and will restart');
        await this.#wait(delayMs);
        this.restarts++;
      }
    }
    watch.close();
    this.#standstill = undefined;
    this.#report({ state: 'UNASSIGNED' });
    this.#parts.onStopped();
  }

  #watch(form: Form): Standstill {
    const { log, environment } = this.#parts;
    const { timers, clock } = environment.runtime;
    const { config } = form.read('', '', { config: { ...errorSettings, ...sourceSettings } });
    const { 'standstill.timeout.ms': timeoutMs, 'transaction.boundary.interval.ms': ownMs = 0 } = config;
    const commitMs = timeoutMs < 0 ? -1 : timeoutMs + Math.max(ownMs, environment.settings['offset.flush.interval.ms']);
    const onChange = (): void => {
      const { problem } = watch;
      if (problem === undefined) log.info({}, 'the standstill of the task has ended');
      else log.warn({}, `the task ${problem}`);
      this.#standstill = problem === undefined ? undefined : { problem, sinceMs: clock.wallMs() };
      this.#publish(this.status);
    };
    const isExcused = (): boolean => this.#isPaused || this.status.state === 'FAILED';
    const watch = new Standstill(this.spec.counters, commitMs, { timers, isExcused, onChange });
    return watch;
  }

  async #runOnce(suspects: number, watch: Standstill): Promise<TaskFailure | undefined> {
    const { store, log, environment } = this.#parts;
    const assignment = this.#assignment;
    // An abandoned run must affect neither the status nor the offsets of its successor.
    let isCurrent = true;
    const refuse = (): Promise<never> => Promise.reject(new Error('the task has ended'));
    const notes = new Notes(store, assignment.connector, environment.runtime.clock);
    const stored = new TaskOffsets(store, assignment.connector, assignment.tenure);
    const spec = { ...this.spec, suspects };
    this.#run = this.#parts.run(spec, {
      log: (level, fields, message) => log[level]({ ...fields }, message),
      onEvent: (event) => void (isCurrent && this.#onEvent(event)),
      onRetry: (trace) => void (isCurrent && this.#onRetry(trace)),
      onWaiting: (partitions, holdMs) => void (isCurrent && watch.setWaiting(partitions, holdMs)),
      onTopic: (topic) => void (isCurrent && assignment.onTopic(topic)),
      onGauge: (name, value) => void (isCurrent && this.gauges.set(name, value)),
      confirm: async () => assignment.confirm?.(),
      readOffsets: () => stored.read(),
      writeOffsets: (offsets) => (isCurrent ? stored.write(offsets) : refuse()),
      readNotes: () => notes.read().catch(ifForbidden(() => ({ warnings: [], requests: [] }))),
      setWarning: (id, warning) =>
        isCurrent
          ? notes.setWarning(id, warning).catch(ifForbidden(() => warning !== null && this.#isNewUnstored(id)))
          : refuse(),
      changeGaps: (id, changes, isOfSink) =>
        isCurrent ? notes.changeGaps(id, changes).catch((error) => this.#onUnstoredGaps(error, isOfSink)) : refuse(),
      setPartitions: (topic, count, ifGrown) => (isCurrent ? notes.setPartitions(topic, count, ifGrown) : refuse()),
      adoptReadableKeys: (hasOffsets) =>
        isCurrent ? notes.adoptReadableKeys(hasOffsets).catch(ifForbidden(() => false)) : refuse(),
      otherOwners: (resource, isTaken) =>
        isCurrent ? notes.otherOwners(resource, isTaken).catch(ifForbidden(() => [])) : refuse(),
      deleteRequests: (requests) => (isCurrent ? notes.deleteRequests(requests) : refuse()),
    });
    const failure = await this.#run.ended;
    isCurrent = false;
    this.#run = undefined;
    this.#probation?.cancel();
    return failure;
  }

  /** A sink needs the store of offsets for nothing else, so one that cannot work must not stop it. */
  #onUnstoredGaps(err: unknown, isOfSink: boolean): void {
    if (!(err instanceof TopicAuthorizationError) && (!isOfSink || isRetriable(err))) throw err;
    if (this.#isNewUnstored('gap:')) this.#parts.log.error({ err }, 'gaps cannot be stored, and are only logged');
  }

  #isNewUnstored(id: string): boolean {
    const isNew = !this.#unstored.has(id);
    this.#unstored.add(id);
    return isNew;
  }

  #onEvent(event: TaskEvent): void {
    const { state } = this.status;
    if (event === 'started' && state === 'RESTARTING') {
      this.#probation = this.#parts.environment.runtime.timers.after(probationMs, () => this.#onEvent('delivered'));
    } else if (event !== 'delivered' || state !== 'PAUSED') {
      this.#report({ state: event === 'paused' ? 'PAUSED' : 'RUNNING' });
    }
  }

  #onRetry(trace: string): void {
    if (this.status.state === 'PAUSED') return;
    this.#report({
      state: 'RUNNING',
      trace,
      sinceMs: this.status.sinceMs ?? this.#parts.environment.runtime.clock.wallMs(),
    });
  }

  #report(status: TaskStatus): void {
    this.#probation?.cancel();
    if (status.state === this.status.state && status.trace === this.status.trace) return;
    this.#publish(status);
  }

  #publish({ standstill: _, ...status }: TaskStatus): void {
    this.status = this.#standstill ? { ...status, standstill: this.#standstill } : status;
    this.#assignment.onStatus(this.status);
  }

  /** Resolves when the task is paused, resumed or stopped, or after `delayMs`. */
  #wait(delayMs?: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = delayMs === undefined ? undefined : this.#parts.environment.runtime.timers.after(delayMs, resolve);
      this.#wake = () => {
        timer?.cancel();
        resolve();
      };
      if (this.#lifetime.isClosing) this.#wake();
    });
  }
}
