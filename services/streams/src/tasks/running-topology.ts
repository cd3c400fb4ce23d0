import { isPromise, notPromise } from '../awaitable.ts';
import { ProcessingError } from '../errors.ts';
import { reportOption } from '../option-checks.ts';
import type { StreamRecord } from '../record.ts';
import { StateDirectoryError } from '../stores/engine/errors.ts';
import type { CurrentRecord, StoreChange, StoreDefinition } from '../stores/store-definition.ts';
import type { TaskState } from '../stores/task-state.ts';
import { mayMergeUpdates } from '../topology/merged-updates.ts';
import type { ProcessorNode, SinkNode, TopicOf, TopologyNode } from '../topology/node.ts';
import type { ProcessorContext } from '../topology/processor.ts';
import type { Topology } from '../topology/topology.ts';
import { DropLog } from './drop-log.ts';
import { FailureHandling } from './failure-handling.ts';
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
  readonly #parts: TaskParts;
  readonly #children = new Map<string, RunningNode[]>();
  readonly #closers: (() => void)[] = [];
  readonly #closed = new AbortController();

  constructor(parts: TaskParts, streamTime: number, metadata: Map<string, number>) {
    const { nodes, host } = parts;
    this.#parts = parts;
    this.streamTime = streamTime;
    this.metadata = metadata;
    this.stepQueue = new StepQueue(stepsMaxOf(nodes), () => host.wake());
    this.failures = new FailureHandling(host);
    this.sends = new SendQueue(host);
    this.drops = new DropLog(host);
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

  close(): void {
    this.#closed.abort();
    for (const close of this.#closers.splice(0)) close();
  }

  #start(node: TopologyNode, runAhead: RunAhead | undefined): void {
    const { name } = node;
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
    else running.process = node.kind === 'sink' ? this.#sink(node, running) : this.#forwardFrom(running);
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
      forward: this.#forwardFrom(running),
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
    if (processor.close !== undefined) this.#closers.push(() => void Promise.resolve(processor.close?.()).catch(warn));
    return processor.process.bind(processor);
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
      const node: RunningNode = { ...running, runAhead: undefined, process: ({ timestamp }) => call(timestamp) };
      return this.punctuations[clock].add(interval, first, (timestamp) => {
        const cause = { origin: undefined, streamTime: this.streamTime, progress: undefined };
        this.stepQueue.beginAlone(node, { key: null, value: null, timestamp, headers: [] }, cause);
      });
    };
  }

  #sink(node: SinkNode, running: RunningNode): RunningNode['process'] {
    const { host, topology } = this.#parts;
    const { topic } = node;
    const fixed = typeof topic === 'string' && {
      topic: this.fullName(topic),
      isReadBack: topology.internalTopics.has(topic),
    };
    const merged = fixed && host.mergedTopics?.get(fixed.topic);
    const progress = merged && (this.progress.get(merged.name) ?? new TaskProgress(merged));
    if (progress) this.progress.set(progress.topic.name, progress);
    return (record) => {
      const cause = this.stepQueue.cause as Cause;
      const target = fixed || { topic: chosenTopic(topic as TopicOf<unknown, unknown>, record), isReadBack: false };
      const sent = progress
        ? withProgressHeader(record, progress.advance(record.timestamp, cause), progress.topic)
        : record;
      const written = sinkRecord(node, target, sent, cause.origin);
      if (this.sends.isIdle && !isPromise(written)) host.send(written);
      else this.sends.add(written, (error) => running.onError(error, record, cause));
    };
  }

  #forwardFrom({ name }: RunningNode): ProcessorContext['forward'] {
    const { stepQueue } = this;
    const children: RunningNode[] = [];
    this.#children.set(name, children);
    return (given, child) => {
      const record = isComplete(given) ? given : this.#completed(given);
      if (child === undefined) for (const node of children) stepQueue.forward(name, node, record);
      else {
        const node = children.find((one) => one.name === child);
        if (node === undefined) throw new TypeError(`${name} has no child ${child}`);
        stepQueue.forward(name, node, record);
      }
    };
  }

  /** A record that is forwarded without a timestamp or headers inherits them from the current record. */
  #completed(given: Partial<StreamRecord<unknown, unknown>>): StreamRecord<unknown, unknown> {
    const current = this.stepQueue.record ?? noRecord;
    const { key, value, timestamp = current.timestamp, headers = current.headers } = given ?? {};
    const incomplete = 'forward needs a record with a key and a value, such as { ...record, value }';
    if (typeof given !== 'object' || given === null) throw new TypeError(incomplete);
    if (!('key' in given && 'value' in given)) reportOption(incomplete);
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
