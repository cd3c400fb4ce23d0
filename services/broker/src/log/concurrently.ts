/** The number of logs that are opened or closed at a time. It keeps the disk busy while single logs wait for syncs. */
const logsMax = 16;

/** Runs `work` for all items, several at a time. After a failure, waits for the running calls and starts no others. */
export async function forEachConcurrently<T>(items: Iterable<T>, work: (item: T) => Promise<void>): Promise<void> {
  const pending = [...items].reverse();
  const run = async (): Promise<void> => {
    try {
      for (let item = pending.pop(); item !== undefined; item = pending.pop()) await work(item);
    } finally {
      pending.length = 0;
    }
  };
  for (const result of await Promise.allSettled(Array.from({ length: logsMax }, run))) {
    if (result.status === 'rejected') throw result.reason;
  }
}
