import type { Consumer } from '@naru/client';
import type { TaskState } from '../stores/task-state.ts';
import { GlobalTask } from '../tasks/global-task.ts';
import type { ActiveTaskParts } from './active-task.ts';
import type { ChangelogReader } from './changelog-reader.ts';
import { openState } from './open-state.ts';
import { type ChangelogPartition, Restoration } from './restoration.ts';
import type { ThreadContext } from './thread-context.ts';

/** The global tables and stores of a thread. Each thread has its own copy, so that reads never block. */
export class GlobalStores {
  state: TaskState | undefined;
  restoration: Restoration | undefined;
  readonly #context: ThreadContext;
  readonly #reader: ChangelogReader;
  readonly #host: ActiveTaskParts['host'];
  #task: GlobalTask | undefined;

  constructor(context: ThreadContext, reader: ChangelogReader, host: ActiveTaskParts['host']) {
    this.#context = context;
    this.#reader = reader;
    this.#host = host;
  }

  /** Whether the stores contain all records that their topics had at startup. */
  get isReady(): boolean {
    return this.restoration?.isCaughtUp ?? this.#context.topology.globals.length === 0;
  }

  /** Starts reading all partitions of the global topics. */
  async start(consumer: Consumer): Promise<void> {
    const { topology, thread } = this.#context;
    if (topology.globals.length === 0) return;
    const partitions: ChangelogPartition[] = [];
    for (const { store, topic } of topology.globals)
      for (const { partition } of await consumer.partitionsFor(topic))
        partitions.push({ store, topic, partition, isInput: false });
    const nodes = topology.globals.flatMap((global) => global.nodes);
    const state = openState(this.#context, `global-${thread}`, nodes, false);
    this.state = state;
    this.restoration = new Restoration({
      taskId: 'global',
      kind: 'global',
      state,
      partitions,
      committed: async () => [],
      apply: (record) => this.#taskOf(state).apply(record),
    });
    this.#reader.add(this.restoration);
  }

  punctuate(): void {
    if (this.state !== undefined) this.#taskOf(this.state).punctuate(this.#host.now());
  }

  close(): void {
    const { restoration, state } = this;
    this.state = undefined;
    try {
      if (restoration !== undefined) this.#reader.remove(restoration);
      this.#task?.close();
    } finally {
      state?.close();
    }
  }

  /** Call this only after the restoration has started, because starting it may replace the stores. */
  #taskOf(state: TaskState): GlobalTask {
    this.#task ??= new GlobalTask(this.#context.topology, state, this.#host);
    return this.#task;
  }
}
