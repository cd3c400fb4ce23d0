import type { Topology } from '@naru/streams';
import { MemoryDatabase } from '../../../services/streams/src/stores/engine/memory-storage.ts';
import { TaskStorage } from '../../../services/streams/src/stores/engine/task-storage.ts';
import type { TaskState } from '../../../services/streams/src/stores/task-state.ts';
import { stateOf } from '../../../services/streams/src/tasks/state-of.ts';
import { StreamTask } from '../../../services/streams/src/tasks/stream-task.ts';
import type { ProducedRecord, TaskRecord } from '../../../services/streams/src/tasks/task-host.ts';
import type { Input, Interruption } from './plan.ts';

export interface Schedule {
  readonly isCaching: boolean;
  readonly interruptionOf: (input: Input) => Interruption | undefined;
}

export interface Output {
  readonly key: string;
  readonly value: string | null;
  readonly time: number;
}

/** Runs a whole topology as one task, and returns the records of the topic `out`. */
export function run(topology: Topology, inputs: readonly Input[], { isCaching, interruptionOf }: Schedule): Output[] {
  const application = new Application(topology, isCaching);
  for (const input of inputs) {
    application.process(input);
    const interruption = interruptionOf(input);
    if (interruption !== undefined) application.commit();
    if (interruption !== undefined && interruption !== 'commit') application.restart(interruption, input.topic);
  }
  application.commit();
  return application.outputs;
}

class Application {
  readonly outputs: Output[] = [];
  readonly #topology: Topology;
  readonly #isCaching: boolean;
  readonly #changes: ProducedRecord[] = [];
  readonly #unread: ProducedRecord[] = [];
  #database = new MemoryDatabase();
  #state: TaskState;
  #task: StreamTask;

  constructor(topology: Topology, isCaching: boolean) {
    this.#topology = topology;
    this.#isCaching = isCaching;
    this.#state = this.#open();
    this.#task = this.#start(new Map());
  }

  process({ topic, key, value, time: timestamp }: Input): void {
    const bytes = value === null ? null : Buffer.from(value);
    const record = { topic, key: Buffer.from(key), value: bytes, timestamp, headers: [] };
    // With `optimize`, the topic of a table is its changelog.
    this.#changes.push(record);
    this.#unread.push(record);
    this.#drain();
  }

  commit(): void {
    do this.#task.flush();
    while (this.#drain());
    this.#state.commit([]);
  }

  /** `topic` is any input topic, with whose offset the stream time is committed. */
  restart(from: Exclude<Interruption, 'commit'>, topic: string): void {
    const { streamTime, metadata } = this.#task.running;
    if (from !== 'file') this.#database = new MemoryDatabase();
    this.#state = this.#open();
    const stores = from === 'file' ? [] : [...this.#topology.stores.keys()];
    // The changelogs of a task are read in no particular order.
    for (const store of this.#changes.length % 2 === 0 ? stores : stores.reverse()) {
      const changelog = this.#state.describe(store)?.changelogTopic;
      const changes = this.#changes.filter((change) => change.topic === changelog);
      const latest = new Map(changes.map((change) => [change.key?.toString('latin1'), change]));
      const kept = new Set(from === 'compacted' ? latest.values() : changes);
      for (const { key, value, timestamp } of changes.filter((change) => kept.has(change)))
        this.#state.restore(store, { key: key as Buffer, value, timestamp });
    }
    this.#task = this.#start(new Map([[topic, { partitionTime: streamTime, processors: metadata }]]));
  }

  #open(): TaskState {
    const place = { applicationId: 'app', storage: new TaskStorage(this.#database), isCaching: this.#isCaching };
    return stateOf(this.#topology, this.#topology.nodes, place);
  }

  #start(committed: ConstructorParameters<typeof StreamTask>[1]): StreamTask {
    const send = (record: TaskRecord): void => {
      const { topic, key, value, timestamp, kind } = record;
      if (topic === 'out') this.outputs.push({ key: String(key), value: value && String(value), time: timestamp });
      else (kind === 'change' ? this.#changes : this.#unread).push(record);
    };
    const unused = { handlers: {}, now: () => 0, globalStore() {}, wake() {}, warn() {} };
    const host = { applicationId: 'app', taskId: '0_0', maxTimestampAhead: -1, send, ...unused };
    const topology = this.#topology;
    return new StreamTask({ topology, nodes: topology.nodes, state: this.#state, host }, committed);
  }

  /** Returns false if there was no record. */
  #drain(): boolean {
    for (const { topic, key, value, timestamp } of this.#unread) {
      this.#task.add({ topic, key, value, timestamp, partition: 0, offset: 0n, headers: [] });
      this.#task.processNext();
    }
    return this.#unread.splice(0).length > 0;
  }
}
