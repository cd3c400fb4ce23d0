import type { RecordQueue } from './record-queue.ts';

/**
 * The non-empty partition queues of a task, ordered by the timestamp of their first record. It is a binary heap like
 * Java's, so both choose the same record when timestamps are equal.
 */
export class PartitionOrder {
  readonly #heap: RecordQueue[] = [];

  get first(): RecordQueue | undefined {
    return this.#heap[0];
  }

  /** Adds a queue that was empty. */
  add(queue: RecordQueue): void {
    let index = this.#heap.length;
    while (index > 0) {
      const parent = (index - 1) >>> 1;
      if (timeOf(this.#heap[parent]) <= timeOf(queue)) break;
      this.#heap[index] = this.#heap[parent] as RecordQueue;
      index = parent;
    }
    this.#heap[index] = queue;
  }

  /** Removes a queue, by default the first. */
  remove(queue = this.#heap[0]): void {
    // Its ancestors move down, which leaves the root to be replaced.
    for (let index = this.#heap.indexOf(queue as RecordQueue); index > 0; index = (index - 1) >>> 1)
      this.#heap[index] = this.#heap[(index - 1) >>> 1] as RecordQueue;
    const last = this.#heap.pop();
    if (last === undefined || this.#heap.length === 0) return;
    let index = 0;
    for (;;) {
      const left = 2 * index + 1;
      const right = left + 1;
      const child = timeOf(this.#heap[right]) < timeOf(this.#heap[left]) ? right : left;
      if (timeOf(last) <= timeOf(this.#heap[child])) break;
      this.#heap[index] = this.#heap[child] as RecordQueue;
      index = child;
    }
    this.#heap[index] = last;
  }
}

function timeOf(queue: RecordQueue | undefined): number {
  return queue?.first?.record.timestamp ?? Number.POSITIVE_INFINITY;
}
