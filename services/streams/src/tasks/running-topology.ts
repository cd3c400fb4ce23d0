import { setMaxListeners } from 'node:events';
import { isPromise, notPromise } from '../awaitable.ts';
import { ProcessingError, TopologyError } from '../errors.ts';
import { ownRecord, type StreamRecord } from '../record.ts';
import { StateDirectoryError } from '../stores/engine/errors.ts';
import type { CurrentRecord, StoreChange, StoreDefinition } from '../stores/store-definition.ts';
import type { TaskState } from '../stores/task-state.ts';
import { forkOf } from '../topology/forks.ts';
import { mayMergeUpdates } from '../topology/merged-updates.ts';
import type { ProcessorNode, SinkNode, TopicOf, TopologyNode } from '../topology/node.ts';
import type { ProcessorContext } from '../topology/processor.ts';
import { effectsOf } from '../topology/result.ts';
import type { Topology } from '../topology/topology.ts';
import { DropLog } from './drop-log.ts';
import { FailureHandling, type Unfinished } from './failure-handling.ts';
import { withProgressHeader } from './progress-header.ts';
import { Punctuations } from './punctuations.ts';
import { type RunAhead, runAheadRules, stepsMaxOf } from './run-ahead.ts';
import { SendQueue } from './send-queue.ts';
import { chosenTopic, sinkRecord } from './sink.ts';
import { type Cause, type RunningNode, StepQueue } from './step-queue.ts';
import type { TaskHost } from './task-host.ts';
import { TaskProgress } from './task-progress.ts';

/** The nodes that a task runs, and their dependencies. */
export interface TaskParts {
  readonly topology: Topology;
  readonly nodes: readonly TopologyNode[];
  /** Already restored, so processors may read their stores when they are created. */
  readonly state: TaskState;
  readonly host: TaskHost;
}

/** The processors of a task, connected with each other and with their stores. */
export class RunningTopology {
  readonly stepQueue: StepQueue;
  readonly sends: SendQueue;
  readonly failures: FailureHandling;
  readonly drops: DropLog;
  readonly nodes = new Map<string, RunningNode>();
  readonly punctuations = { 'stream-time': new Punctuations(), 'wall-clock': new Punctuations() };
  /** Committed with the offsets. */
  readonly metadata: Map<string, number>;
  streamTime: number;
  /** The progress in each merged topic that the task writes. */
  readonly progress = new Map<string, TaskProgress>();
  isCommitRequested = false;
  /** Topic → the offset of the first record that was started, but must be read again. */
  readonly rewound = new Map<string, bigint>();
  /** The nodes that no store or custom processor precedes. True for those that are neither themselves. */
  readonly #stateless = new Map<string, boolean>();
  readonly #parts: TaskParts;
  readonly #children = new Map<string, RunningNode[]>();
  readonly #closers: (() => unknown[])[] = [];
  readonly #closed = new AbortController();

  constructor(parts: TaskParts, streamTime: number, metadata: Map<string, number>) {
    const { nodes, host } = parts;
    this.#parts = parts;
    this.streamTime = streamTime;
    this.metadata = metadata;
    this.stepQueue = new StepQueue(stepsMaxOf(nodes), () => host.wake());
    this.failures = new FailureHandling(host, (failed) => this.rewind(failed));
    this.sends = new SendQueue(host);
    this.drops = new DropLog(host);
    // Each Observable in progress listens to it.
    setMaxListeners(0, this.#closed.signal);
    this.#attachStores();
    const rules = runAheadRules(nodes);
    for (const node of nodes) {
      try {
        this.#start(node, rules.get(node.name));
      } catch (error) {
        this.close();
        throw error instanceof StateDirectoryError ? error : new ProcessingError(node.name, error);
      }
    }
  }

  /** Returns the name of a topic in the cluster. Internal topics are prefixed with the application id. */
  fullName(topic: string): string {
    const { topology, host } = this.#parts;
    return topology.internalTopics.has(topic) ? `${host.applicationId}-${topic}` : topic;
  }

  /**
   * Gives up the unfinished records, so that the finished ones can be committed. Returns false if one has reached
   * an operator with state, which may have released other records for it.
   */
  rewind(...failed: readonly Unfinished[]): boolean {
    const unfinished = [...failed, ...this.stepQueue.unfinished, ...this.sends.unfinished];
    const { mayRewind, mergedTopics } = this.#parts.host;
    const sources = unfinished.flatMap(({ operator, source, isWaiting }) => {
      const isRepeatable = isWaiting ? this.#stateless.has(operator) : this.#stateless.get(operator);
      return isRepeatable && source !== undefined && !mergedTopics?.has(source.topic) ? [source] : [];
    });
    if (!mayRewind || sources.length < unfinished.length) return false;
    for (const { topic, offset } of sources)
      if (offset <= (this.rewound.get(topic) ?? offset)) this.rewound.set(topic, offset);
    this.stepQueue.clear();
    this.sends.clear();
    return true;
  }

  /** Closes all processors, and then throws the error of the first that has failed. */
  close(): void {
    this.#closed.abort();
    const errors = this.#closers.splice(0).flatMap((close) => close());
    if (errors.length > 0) throw errors[0];
  }

  #start(node: TopologyNode, runAhead: RunAhead | undefined): void {
    const { name } = node;
    if (node.parents.every((parent) => this.#stateless.get(parent)))
      this.#stateless.set(name, node.kind !== 'processor' || (node.stores.size === 0 && node.isBuiltIn === true));
    const handler = node.kind === 'sink' ? 'onProductionError' : 'onProcessingError';
    const running: RunningNode = {
      name,
      runAhead,
      process: () => {},
      onError: (error, record, { origin }) =>
        this.failures.handle(handler, error, { operator: name, source: origin, record }),
      processedRecords: 0,
      openCalls: 0,
    };
    if (node.kind === 'processor') running.process = this.#processor(node, running);
    else running.process = node.kind === 'sink' ? this.#sink(node, running) : this.#forwardFrom(running, false);
    this.nodes.set(name, running);
    for (const parent of node.parents) this.#children.get(parent)?.push(running);
  }

  #processor(node: ProcessorNode, running: RunningNode): RunningNode['process'] {
    const { host } = this.#parts;
    const processor = node.supplier({
      applicationId: host.applicationId,
      taskId: host.taskId,
      signal: this.#closed.signal,
      metadata: this.metadata,
      mayMergeUpdates: () => mayMergeUpdates(this.#parts.topology, node),
      forBuffered: (record, work) => {
        try {
          work();
        } catch (error) {
          this.failures.handle('onProcessingError', error, { operator: node.name, source: undefined, record });
        }
      },
      forward: this.#forwardFrom(running, !node.isBuiltIn),
      store: (wanted: string | StoreDefinition) =>
        this.#storeFor(node, typeof wanted === 'string' ? wanted : wanted.name) as never,
      schedule: this.#scheduleFor(running),
      drop: (reason) => this.#drop(node.name, typeof reason === 'string' ? reason : 'the processor has dropped it'),
      origin: () => {
        const origin = this.stepQueue.cause?.origin;
        return origin && { topic: origin.topic, partition: origin.partition, offset: origin.offset };
      },
      streamTime: () => this.stepQueue.cause?.streamTime ?? this.streamTime,
      wallClockTime: () => host.now(),
      commit: () => {
        this.isCommitRequested = true;
      },
    });
    if (typeof notPromise(processor, 'the function that creates the processor')?.process !== 'function')
      throw new TypeError("the function that creates the processor must return an object with a method 'process'");
    const warn = (err: unknown): void => host.warn({ operator: node.name, err }, 'failed to close the processor');
    this.#closers.push(() => {
      try {
        effectsOf(processor.close?.(), 'close')?.catch(warn);
        return [];
      } catch (error) {
        return [error];
      }
    });
    if (node.isBuiltIn) return processor.process.bind(processor);
    return (record) => effectsOf(processor.process(record), 'process', this.#closed.signal);
  }

  #drop(operator: string, reason: string): void {
    this.drops.add(operator, reason, this.stepQueue.record?.timestamp, this.stepQueue.cause);
  }

  #storeFor(node: ProcessorNode, name: string): unknown {
    const { state, host } = this.#parts;
    const store = host.globalStore(name) ?? (node.stores.has(name) ? state.store(name) : undefined);
    if (store !== undefined) return store;
    throw new TypeError(`${node.name} has no access to the store ${name}: add it to its option 'stores'`);
  }

  /** A scheduled function is a step at its operator, like a record, so it may also be asynchronous. */
  #scheduleFor(running: RunningNode): ProcessorContext['schedule'] {
    return (interval, clock, call) => {
      if (!Object.hasOwn(this.punctuations, clock))
        throw new TypeError(`the clock of schedule must be 'stream-time' or 'wall-clock', not '${clock}'`);
      const first = clock === 'wall-clock' ? (ms: number) => this.#parts.host.now() + ms : () => 0;
      const node: RunningNode = {
        ...running,
        runAhead: undefined,
        process: ({ timestamp }) => effectsOf(call(timestamp), 'the scheduled function', this.#closed.signal),
      };
      return this.punctuations[clock].add(interval, first, (timestamp) => {
        const cause = { origin: undefined, streamTime: this.streamTime, progress: undefined };
        this.stepQueue.beginAlone(node, { key: null, value: null, timestamp, headers: [] }, cause);
      });
    };
  }

  #sink(node: SinkNode, running: RunningNode): RunningNode['process'] {
    const { host, topology } = this.#parts;
    const [{ topic }, { turnIfDue }] = [node, host];
    const fixed = typeof topic === 'string' && {
      topic: this.fullName(topic),
      isReadBack: topology.internalTopics.has(topic),
      turnIfDue,
    };
    const merged = fixed && host.mergedTopics?.get(fixed.topic);
    const progress = merged && (this.progress.get(merged.name) ?? new TaskProgress(merged));
    if (progress) this.progress.set(progress.topic.name, progress);
    return (record) => {
      const cause = this.stepQueue.cause as Cause;
      const target = fixed || {
        topic: chosenTopic(topic as TopicOf<unknown, unknown>, record),
        isReadBack: false,
        turnIfDue,
      };
      const sent = progress
        ? withProgressHeader(record, progress.advance(record.timestamp, cause), progress.topic)
        : record;
      const written = sinkRecord(node, target, sent, cause.origin);
      if (this.sends.isIdle && !isPromise(written)) host.send(written);
      else {
        const place = { operator: node.name, source: cause.origin };
        this.sends.add(written, place, (error) => running.onError(error, record, cause));
      }
    };
  }

  /** With `isReused`, the node may change a record that it has forwarded. So may a child before its siblings run. */
  #forwardFrom({ name }: RunningNode, isReused: boolean): ProcessorContext['forward'] {
    const { stepQueue } = this;
    const children: RunningNode[] = [];
    const { changing, copied } = forkOf(this.#parts.nodes, name);
    this.#children.set(name, children);
    return (given, child) => {
      const record = isComplete(given) ? given : this.#completed(given);
      if (child === undefined && children.length === 1)
        stepQueue.forward(name, children[0] as RunningNode, isReused ? ownRecord(record) : record);
      else if (child === undefined)
        for (const node of children) stepQueue.forward(name, node, ownRecord(record, copied.has(node.name)));
      else {
        const node = children.find((one) => one.name === child);
        if (node === undefined) throw new TypeError(`${name} has no child ${child}`);
        // A custom processor may forward the same object to its children in any order.
        stepQueue.forward(name, node, isReused ? ownRecord(record, changing.has(child)) : record);
      }
    };
  }

  /** A record that is forwarded without a timestamp or headers inherits them from the current record. */
  #completed(given: Partial<StreamRecord<unknown, unknown>>): StreamRecord<unknown, unknown> {
    const current = this.stepQueue.record ?? noRecord;
    const { key, value, timestamp = current.timestamp, headers = current.headers } = given ?? {};
    const incomplete = 'forward needs a record with a key and a value, such as { ...record, value }';
    if (typeof given !== 'object' || given === null) throw new TypeError(incomplete);
    if (!('key' in given && 'value' in given)) throw new TopologyError(incomplete);
    if (typeof timestamp !== 'number')
      throw new TypeError('the timestamp of a record must be a number of milliseconds');
    return { key, value, timestamp, headers };
  }

  #attachStores(): void {
    const { topology, state, host } = this.#parts;
    const changelogs = new Map<string, string>();
    for (const store of topology.stores.keys()) {
      const changelog = topology.changelogOf(store, host.applicationId);
      if (changelog !== undefined && !changelog.isSource) changelogs.set(store, changelog.topic);
    }
    state.attach({
      current: () => this.#current(),
      onExpired: (store) =>
        this.#drop(this.stepQueue.operator ?? store, `it is late, and has expired from the store ${store}`),
      as: (current, call) => this.#as(current, call),
      logChange: (writer: string, { key, value, timestamp = host.now(), headers = [] }: StoreChange) => {
        const topic = changelogs.get(writer);
        if (topic === undefined) return;
        host.send({
          topic,
          key,
          value,
          timestamp,
          headers,
          kind: 'change',
          writer,
          origin: undefined,
          partitionOf: undefined,
        });
      },
    });
  }

  #current(): CurrentRecord {
    const { timestamp, headers } = this.stepQueue.record ?? noRecord;
    const { topic, partition, offset } = this.stepQueue.cause?.origin ?? noOrigin;
    return { topic, partition, offset, timestamp, headers };
  }

  #as({ topic, partition, offset, timestamp, headers }: CurrentRecord, call: () => void): void {
    const record = { topic, partition, offset, timestamp, headers, key: null, value: null };
    const cause: Cause = {
      origin: topic === noOrigin.topic ? undefined : record,
      streamTime: this.streamTime,
      progress: undefined,
    };
    this.stepQueue.within(record, cause, call);
  }
}

function isComplete(record: StreamRecord<unknown, unknown>): boolean {
  return typeof record?.timestamp === 'number' && record.headers !== undefined;
}

const noRecord: StreamRecord<null, null> = { key: null, value: null, timestamp: 0, headers: [] };
const noOrigin = { topic: '', partition: -1, offset: -1n };
