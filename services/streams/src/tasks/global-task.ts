import { ProcessingError } from '../errors.ts';
import type { TaskState } from '../stores/task-state.ts';
import type { Topology } from '../topology/topology.ts';
import type { SourceRecord } from './record-queue.ts';
import { StreamTask } from './stream-task.ts';
import type { TaskHost } from './task-host.ts';

/** Populates global stores. Each record is processed immediately, regardless of its partition. */
export class GlobalTask extends StreamTask {
  constructor(topology: Topology, state: TaskState, host: Omit<TaskHost, 'send' | 'taskId'>) {
    const nodes = topology.globals.flatMap((global) => global.nodes);
    // Every instance reads the same records, so each would write the same dead letter. There are no offsets to rewind.
    super({ topology, nodes, state, host: { ...host, taskId: 'global', send: () => {}, mayRewind: false } });
  }

  apply(record: SourceRecord): void {
    this.add(record);
    this.processNext();
    const operator = this.awaitedOperator;
    if (operator === undefined) return;
    throw new ProcessingError(
      operator,
      new TypeError('the serdes and the processor of a global store must be synchronous'),
    );
  }
}
