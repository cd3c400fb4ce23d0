import { AsyncLocalStorage } from 'node:async_hooks';
import type { StreamRecord } from '../record.ts';
import { isPromise } from '../topology/processor.ts';
import type { SourceRecord } from './record-queue.ts';
import type { RunAhead } from './run-ahead.ts';

type AnyRecord = StreamRecord<unknown, unknown>;

/** A node of a topology at work. */
export interface RunningNode {
  readonly name: string;
  /** Set if a function with `concurrency` is this node or follows it. */
  readonly runAhead: RunAhead | undefined;
  /** Returns a promise if it is not finished. */
  process: (record: AnyRecord) => unknown;
  /** Handles what `process` has thrown; throws unless the record is skipped. */
  readonly onError: (error: unknown, record: AnyRecord, cause: Cause) => void;
  processedRecords: number;
  openCalls: number;
}

/** What has set records on their way: a record that was read, a cache or a scheduled function. */
export interface Cause {
  readonly origin: SourceRecord | undefined;
  readonly streamTime: number;
}

/** A record at a node. */
interface Step {
  readonly node: RunningNode;
  readonly record: AnyRecord;
  readonly cause: Cause;
  state: 'waiting' | 'called' | 'done' | 'failed';
  error: unknown;
  /** What the node has forwarded. These steps take its place when it is done. */
  readonly next: Step[];
}

/** Tells concurrent calls of one function apart when they go on after an `await`. */
const stepOfCall = new AsyncLocalStorage<Step>();

/**
 * Takes records through the nodes of a task. As long as no function returns a promise, these are plain calls. After a
 * promise, the remaining steps are listed in the order that the calls would have had. A later step is taken early only
 * on the way to a concurrent function, and only if no earlier one can affect it. So results do not depend on timing.
 */
export class Agenda {
  /** A function has returned a promise at some time. */
  isAsynchronous = false;
  readonly #stepsMax: number;
  readonly #wake: () => void;
  readonly #steps: Step[] = [];
  /** Where forwarded records are listed; undefined while they go on by plain calls. */
  #listed: Step[] | undefined;
  /** Undefined outside of the agenda's own calls. */
  #cause: Cause | undefined;
  #record: AnyRecord | undefined;
  /** A step that could run ahead has to wait: more records would only wait, too. */
  #hasBacklog = false;
  #isAlone = false;

  /** `stepsMax`: how far to look ahead. `wake` is called when a promise has settled, so that `advance` has work. */
  constructor(stepsMax: number, wake: () => void) {
    this.#stepsMax = stepsMax;
    this.#wake = wake;
  }

  get isIdle(): boolean {
    return this.#steps.length === 0;
  }

  /** The operator whose promise holds up the task. */
  get awaitedOperator(): string | undefined {
    return this.#steps[0]?.node.name;
  }

  /** The record that is being processed, as the last operator has passed it on. */
  get record(): AnyRecord | undefined {
    return this.#cause === undefined ? this.#openCall()?.record : this.#record;
  }

  get cause(): Cause | undefined {
    return this.#cause ?? this.#openCall()?.cause;
  }

  /** Whether another record of this source may begin. */
  accepts({ runAhead }: RunningNode): boolean {
    if (this.isIdle) return true;
    return runAhead !== undefined && !this.#isAlone && !this.#hasBacklog && this.#steps.length < this.#stepsMax;
  }

  /** Sets a record on its way, behind all others. */
  begin(node: RunningNode, record: AnyRecord, cause: Cause): void {
    this.#isAlone = false;
    const left = this.isIdle ? this.#runNow(node, record, cause) : [stepOf(node, record, cause)];
    if (left === undefined) return;
    for (const step of left) this.#steps.push(step);
    this.advance();
  }

  /** The same, and no other record begins before its end. */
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
        throw new TypeError(`${from} forwards a record after its function has ended: await the work in it`);
      call.next.push(stepOf(to, record, call.cause));
    } else if (this.#listed === undefined) this.#call(to, record, cause);
    else this.#listed.push(stepOf(to, record, cause));
  }

  /** Takes all steps that need not wait. */
  advance(): void {
    const steps = this.#steps;
    const earlier = { waiting: new Set<string>(), called: new Set<string>() };
    this.#hasBacklog = false;
    for (let index = 0; index < steps.length && index < this.#stepsMax; ) {
      const step = steps[index] as Step;
      const { node, record, cause, state } = step;
      if (state === 'done') replace(steps, index, step.next);
      else if (index === 0 && state === 'waiting') replace(steps, 0, this.#runNow(node, record, cause) ?? []);
      else if (index === 0 && state === 'failed') {
        step.state = 'done';
        node.onError(step.error, record, cause);
      } else if (state === 'waiting' && node.runAhead?.mayRun(node.openCalls, earlier)) this.#runEarly(step);
      else {
        this.#hasBacklog ||= state === 'waiting' && node.runAhead !== undefined;
        earlier[state === 'waiting' ? 'waiting' : 'called'].add(node.name);
        index++;
      }
    }
  }

  /** Takes the first step, and all that follow from it up to a promise. Returns those that are left. */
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
    this.#record = record;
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
    }
  }

  /** Its results and its error wait for their turn. */
  #runEarly(step: Step): void {
    this.#cause = step.cause;
    this.#record = step.record;
    this.#listed = step.next;
    step.node.processedRecords++;
    try {
      const result = stepOfCall.run(step, step.node.process, step.record);
      if (isPromise(result)) this.#await(step, result);
      else step.state = 'done';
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

  /** The call whose code runs now, after an `await`. One that was not made early is the first of its node. */
  #openCall(node?: string): Step | undefined {
    const isOpen = (step: Step): boolean => step.state === 'called' && (node === undefined || step.node.name === node);
    const known = stepOfCall.getStore();
    return known !== undefined && isOpen(known) ? known : this.#steps.find(isOpen);
  }
}

function stepOf(node: RunningNode, record: AnyRecord, cause: Cause): Step {
  return { node, record, cause, state: 'waiting', error: undefined, next: [] };
}

/** Not by `splice` alone: a flatMap can give more records than a call can have arguments. */
function replace(steps: Step[], index: number, by: readonly Step[]): void {
  if (by.length < 1_000) steps.splice(index, 1, ...by);
  else for (const step of by.concat(steps.splice(index).slice(1))) steps.push(step);
}
