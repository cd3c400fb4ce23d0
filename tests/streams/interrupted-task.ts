import type { KeyedRow, TableStore, Topology } from '../../services/streams/src/index.ts';
import { memoryStorage } from '../../services/streams/src/stores/engine/memory-storage.ts';
import type { StateDirectory } from '../../services/streams/src/stores/engine/state-directory.ts';
import type { TaskStorage } from '../../services/streams/src/stores/engine/task-storage.ts';
import type { TaskState } from '../../services/streams/src/stores/task-state.ts';
import { stateOf } from '../../services/streams/src/tasks/state-of.ts';
import { StreamTask } from '../../services/streams/src/tasks/stream-task.ts';
import type { ProducedRecord } from '../../services/streams/src/tasks/task-host.ts';

export interface Input {
  /** Chooses one of the input topics. */
  readonly source: number;
  readonly key: string | null;
  readonly value: string | null;
  readonly time: number;
}

/** With `file-behind`, the crash occurred after the offsets were committed and before the file was. */
export type Recovery = 'file' | 'file-behind' | 'changelog' | 'compacted' | 'standby';

/** A whole topology as one task under exactly-once, with lists for topics. */
export class InterruptedTask {
  /** As committed with the offsets. */
  metadata = new Map<string, number>();
  readonly #topology: Topology;
  readonly #isCaching: boolean;
  readonly #directory: StateDirectory | undefined;
  readonly #inputs: readonly string[];
  readonly #log: ProducedRecord[] = [];
  #transaction: ProducedRecord[] = [];
  /** How many records of the transaction the sources have been offered. */
  #offered = 0;
  #streamTime = -1;
  #state: TaskState;
  #standby: TaskState;
  #task: StreamTask;

  constructor(topology: Topology, isCaching: boolean, directory?: StateDirectory) {
    this.#topology = topology;
    this.#isCaching = isCaching;
    this.#directory = directory;
    this.#inputs = topology.nodes
      .flatMap((node) => (node.kind === 'source' && Array.isArray(node.topics) ? node.topics : []))
      .filter((topic) => !topology.internalTopics.has(topic));
    this.#state = this.#open(directory?.openTask('0_0'));
    this.#state.wipe();
    this.#standby = this.#open();
    this.#task = this.#start();
  }

  process({ source, key, value, time }: Input): void {
    const bytes = (text: string | null): Buffer | null => (text === null ? null : Buffer.from(text));
    const topic = this.#inputs[source % this.#inputs.length]!;
    this.#transaction.push({ topic, key: bytes(key), value: bytes(value), timestamp: time, headers: [] });
    this.#drain();
  }

  /** Returns the records of the transaction. */
  commit(reachesFile = true): string[] {
    do this.#task.flush();
    while (this.#drain());
    const records = this.#transaction.splice(0);
    this.#offered = 0;
    this.#log.push(...records);
    this.metadata = new Map(this.#task.running.metadata);
    this.#streamTime = this.#task.running.streamTime;
    if (reachesFile) this.#keep(this.#state);
    if (this.#directory !== undefined) this.#restore(this.#standby);
    return records.map(
      ({ topic, key, value, timestamp }) =>
        `${topic} ${key?.toString('latin1')}=${value?.toString('latin1')}@${timestamp}`,
    );
  }

  /** Discards all uncommitted work and restarts. */
  recover(from: Recovery): void {
    this.#task.flush();
    this.#state.close();
    [this.#transaction, this.#offered] = [[], 0];
    if (from === 'standby') [this.#state, this.#standby] = [this.#standby, this.#open()];
    else this.#state = this.#open(from.startsWith('file') ? this.#directory?.openTask('0_0') : undefined);
    this.#restore(this.#state, from === 'compacted');
    this.#task = this.#start();
  }

  /** The rows of all tables. */
  rows(): KeyedRow<unknown, unknown>[] {
    const stores = Array.from(this.#topology.stores.keys(), (name) => this.#state.store(name) as object);
    return stores.flatMap((store) => ('row' in store ? [...(store as TableStore<unknown, unknown>).all()] : []));
  }

  [Symbol.dispose](): void {
    this.#state.close();
  }

  #open(storage: TaskStorage = memoryStorage()): TaskState {
    return stateOf(this.#topology, this.#topology.nodes, { applicationId: 'app', storage, isCaching: this.#isCaching });
  }

  #start(): StreamTask {
    const send = (record: ProducedRecord) => this.#transaction.push(record);
    const unused = { handlers: {}, now: () => 0, globalStore() {}, wake() {}, warn() {} };
    const host = { applicationId: 'app', taskId: '0_0', send, ...unused };
    const committed = new Map([[this.#inputs[0]!, { partitionTime: this.#streamTime, processors: this.metadata }]]);
    return new StreamTask(
      { topology: this.#topology, nodes: this.#topology.nodes, state: this.#state, host },
      committed,
    );
  }

  /** Returns false if there was no new record. */
  #drain(): boolean {
    const first = this.#offered;
    while (this.#offered < this.#transaction.length) {
      const record = this.#transaction[this.#offered++]!;
      if (!this.#task.reads(record.topic)) continue;
      this.#task.add({ ...record, partition: 0, offset: BigInt(this.#log.length + this.#offered), headers: [] });
      this.#task.processNext();
    }
    return this.#offered > first;
  }

  #restore(state: TaskState, isCompacted = false): void {
    for (const [store, { topicConfigs }] of this.#topology.stores) {
      const topic = state.describe(store)?.changelogTopic;
      const records = this.#log.slice(state.position(store)?.offset).filter((record) => record.topic === topic);
      const compacts =
        isCompacted && topicConfigs['cleanup.policy'] !== 'delete' && !('min.compaction.lag.ms' in topicConfigs);
      records.forEach(({ key, value, timestamp }, i) => {
        if (key === null || (compacts && records.findLastIndex((other) => other.key?.equals(key)) > i)) return;
        state.restore(store, { key, value, timestamp });
      });
    }
    this.#keep(state);
  }

  #keep(state: TaskState): void {
    const offset = this.#log.length;
    state.commit(Array.from(this.#topology.stores.keys(), (store) => ({ store, partition: 0, offset, topicId: 't' })));
  }
}
