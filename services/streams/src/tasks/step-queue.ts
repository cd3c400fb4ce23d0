import { AsyncLocalStorage } from 'node:async_hooks';
import type { StreamRecord } from '../record.ts';
import { isPromise } from '../topology/processor.ts';
import type { Unfinished } from './failure-handling.ts';
import type { SourceRecord } from './record-queue.ts';
import type { RunAhead } from './run-ahead.ts';

type AnyRecord = StreamRecord<unknown, unknown>;

/** A topology node in a running task. */
export interface RunningNode {
  readonly name: string;
  /** Set if this node or one of its descendants has the option `concurrency`. */
  readonly runAhead: RunAhead | undefined;
  /** Returns a promise if processing is still in progress. */
  process: (record: AnyRecord) => unknown;
  /** Handles an error from `process`. Throws unless the record is skipped. */
  readonly onError: (error: unknown, record: AnyRecord, cause: Cause) => void;
  processedRecords: number;
  openCalls: number;
}

/** The origin of a record in the topology, which is a source record, a cache flush or a scheduled function. */
export interface Cause {
  readonly origin: SourceRecord | undefined;
  readonly streamTime: number;
  /** The higher of a source record's timestamp and its writer's progress. Undefined for the other causes. */
  readonly progress: number | undefined;
}

/** The processing of one record by one node. */
interface Step {
  readonly node: RunningNode;
  readonly record: AnyRecord;
  readonly cause: Cause;
  state: 'waiting' | 'called' | 'done' | 'failed';
  error: unknown;
  /** The steps for the records that the node has forwarded. They replace this step when it is done. */
  readonly next: Step[];
}

/** Identifies each concurrent call of a function when it resumes after an `await`. */
const stepOfCall = new AsyncLocalStorage<Step>();

/**
 * Passes records through the nodes of a task. As long as no function returns a promise, it uses direct calls. After a
 * promise, the remaining steps are queued in the order that the direct calls would have had. A later step runs early
 * only if it leads to a concurrent function and no earlier step can affect it, so results do not depend on timing.
 */
export class StepQueue {
  /** Becomes true when a function first returns a promise, and is never reset. */
  isAsynchronous = false;
  /** `advance` examines only this many leading steps, and `accepts` admits no record once this many are queued. */
  readonly #stepsMax: number;
  /** Called once for each settled promise, after the state of its step was updated. */
  readonly #wake: () => void;
  /** The unfinished steps, in the order of synchronous execution. Empty exactly when the queue is idle. */
  readonly #steps: Step[] = [];
  /**
   * Collects the steps of forwarded records. If undefined, no earlier step is unfinished, so records are forwarded by
   * direct calls. Meaningful only while `#cause` is set.
   */
  #listed: Step[] | undefined;
  /**
   * Set exactly while the queue is synchronously calling a node or the callback of `within`. It is therefore undefined
   * in code that resumes after an `await`.
   */
  #cause: Cause | undefined;
  /** The input of the innermost synchronous call. Meaningful only while `#cause` is set. */
  #record: AnyRecord | undefined;
  /** The node of that call. */
  #node: RunningNode | undefined;
  /** True if the last `advance` was interrupted, or left a concurrent node with a waiting step or no free call. */
  #hasBacklog = false;
  /** True if the most recent record was started by `beginAlone`. No record is accepted until the queue is idle. */
  #isAlone = false;

  /** The owner must call `advance` after each call of `wake`. */
  constructor(stepsMax: number, wake: () => void) {
    this.#stepsMax = stepsMax;
    this.#wake = wake;
  }

  get isIdle(): boolean {
    return this.#steps.length === 0;
  }

  /** The operator whose promise blocks the task. */
  get awaitedOperator(): string | undefined {
    return this.#steps[0]?.node.name;
  }

  /** The record that is being processed, as the previous operator forwarded it. */
  get record(): AnyRecord | undefined {
    return this.#cause === undefined ? this.#openCall()?.record : this.#record;
  }

  /** The operator that is processing `record`. */
  get operator(): string | undefined {
    return (this.#cause === undefined ? this.#openCall()?.node : this.#node)?.name;
  }

  get cause(): Cause | undefined {
    return this.#cause ?? this.#openCall()?.cause;
  }

  get unfinished(): Unfinished[] {
    return this.#steps.map(({ node, cause, state }) => ({
      operator: node.name,
      source: cause.origin,
      isWaiting: state === 'waiting',
    }));
  }

  /** Discards the unfinished steps. The outcomes of their promises are ignored. */
  clear(): void {
    this.#steps.length = 0;
  }

  /** Whether one of these nodes has an unfinished step. */
  hasStepAt(names: ReadonlySet<string>): boolean {
    return this.#steps.some(({ node }) => names.has(node.name));
  }

  /** Whether another record from this source may start. */
  accepts({ runAhead }: RunningNode): boolean {
    if (this.isIdle) return true;
    return runAhead !== undefined && !this.#isAlone && !this.#hasBacklog && this.#steps.length < this.#stepsMax;
  }

  /** Starts processing a record, ordered after all earlier records. */
  begin(node: RunningNode, record: AnyRecord, cause: Cause): void {
    this.#isAlone = false;
    const left = this.isIdle ? this.#runNow(node, record, cause) : [stepOf(node, record, cause)];
    if (left === undefined) return;
    for (const step of left) this.#steps.push(step);
    this.advance();
  }

  /** Like `begin`, but no other record is accepted until this one has finished. */
  beginAlone(node: RunningNode, record: AnyRecord, cause: Cause): void {
    this.begin(node, record, cause);
    this.#isAlone = true;
  }

  /** Calls a function that forwards records on behalf of an earlier one, as a cache does. */
  within(record: AnyRecord, cause: Cause, call: () => void): void {
    const outerRecord = this.#record;
    const outerCause = this.#cause;
    if (outerCause === undefined) this.#listed = this.isIdle ? undefined : [];
    this.#record = record;
    this.#cause = cause;
    try {
      call();
    } finally {
      this.#record = outerRecord;
      this.#cause = outerCause;
    }
    if (outerCause === undefined) for (const step of this.#listed ?? []) this.#steps.push(step);
  }

  forward(from: string, to: RunningNode, record: AnyRecord): void {
    const cause = this.#cause;
    if (cause === undefined) {
      const call = this.#openCall(from);
      if (call === undefined)
        throw new TypeError(
          `${from} forwarded a record after its function had completed: await all work in the function`,
        );
      call.next.push(stepOf(to, record, call.cause));
    } else if (this.#listed === undefined) this.#call(to, record, cause);
    else this.#listed.push(stepOf(to, record, cause));
  }

  /** Runs the steps that are not blocked. Once `isTurnOver`, the results of finished calls wait for the next call. */
  advance(isTurnOver?: () => boolean): void {
    const steps = this.#steps;
    const earlier = { waiting: new Set<string>(), called: new Set<string>() };
    this.#hasBacklog = false;
    for (let index = 0; index < steps.length && index < this.#stepsMax; ) {
      const step = steps[index] as Step;
      const { node, record, cause, state } = step;
      if (state === 'done') replace(steps, index, step.next);
      else if (index === 0 && state === 'waiting') {
        replace(steps, 0, this.#runNow(node, record, cause) ?? []);
        this.#hasBacklog = steps.length > 0 && isTurnOver?.() === true;
        if (this.#hasBacklog) return;
      } else if (index === 0 && state === 'failed') {
        step.state = 'done';
        node.onError(step.error, record, cause);
      } else if (state === 'waiting' && node.runAhead?.mayRun(node.openCalls, earlier)) this.#runEarly(step);
      else {
        this.#hasBacklog ||=
          node.runAhead !== undefined && (state === 'waiting' || node.runAhead.isFull(node.openCalls));
        earlier[state === 'waiting' ? 'waiting' : 'called'].add(node.name);
        index++;
      }
    }
  }

  /** Runs the first step and its descendants until one returns a promise. Returns the remaining steps. */
  #runNow(node: RunningNode, record: AnyRecord, cause: Cause): Step[] | undefined {
    this.#cause = cause;
    this.#listed = undefined;
    try {
      this.#call(node, record, cause);
      return this.#listed;
    } finally {
      this.#cause = undefined;
    }
  }

  #call(node: RunningNode, record: AnyRecord, cause: Cause): void {
    const outer = this.#record;
    const outerNode = this.#node;
    this.#record = record;
    this.#node = node;
    node.processedRecords++;
    try {
      const result = node.process(record);
      if (isPromise(result)) {
        this.#listed ??= [];
        this.#listed.push(this.#await(stepOf(node, record, cause), result));
      }
    } catch (error) {
      node.onError(error, record, cause);
    } finally {
      this.#record = outer;
      this.#node = outerNode;
    }
  }

  /** Runs a step ahead of earlier steps. Its results or its error stay in the queue until it is their turn. */
  #runEarly(step: Step): void {
    this.#cause = step.cause;
    this.#record = step.record;
    this.#node = step.node;
    this.#listed = step.next;
    step.node.processedRecords++;
    try {
      const result = stepOfCall.run(step, step.node.process, step.record);
      if (isPromise(result)) return void this.#await(step, result);
      step.state = 'done';
    } catch (error) {
      step.state = 'failed';
      step.error = error;
    } finally {
      this.#cause = undefined;
    }
  }

  #await(step: Step, promise: Promise<unknown>): Step {
    const settle = (state: Step['state'], error?: unknown): void => {
      step.state = state;
      step.error = error;
      step.node.openCalls--;
      this.#wake();
    };
    this.isAsynchronous = true;
    step.state = 'called';
    step.node.openCalls++;
    promise.then(
      () => settle('done'),
      (error) => settle('failed', error),
    );
    return step;
  }

  /** Returns the call that has resumed after an `await`. A call that did not run early is the first of its node. */
  #openCall(node?: string): Step | undefined {
    const isOpen = (step: Step): boolean => step.state === 'called' && (node === undefined || step.node.name === node);
    const known = stepOfCall.getStore();
    return known !== undefined && isOpen(known) ? known : this.#steps.find(isOpen);
  }
}

function stepOf(node: RunningNode, record: AnyRecord, cause: Cause): Step {
  return { node, record, cause, state: 'waiting', error: undefined, next: [] };
}

/** `splice` alone is not enough, because a flatMap can produce more records than a call accepts arguments. */
function replace(steps: Step[], index: number, by: readonly Step[]): void {
  if (by.length < 1_000) steps.splice(index, 1, ...by);
  else for (const step of by.concat(steps.splice(index).slice(1))) steps.push(step);
}
