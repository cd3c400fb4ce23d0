import type pg from 'pg';

const batchBytes = 256 * 1_024;
/** Small rows are many, and the caller converts a batch without a pause. */
const batchItems = 500;

/**
 * Runs a statement that sends CopyData messages, which are `COPY TO` and `START_REPLICATION`, and yields them in
 * batches. The socket is not read while a full batch waits, so a slow reader slows the server down. A caller that stops
 * early must end the session.
 */
export async function* copyOut<T>(client: pg.Client, sql: string, decode: (bytes: Buffer) => T): AsyncGenerator<T[]> {
  const { connection } = client;
  const batch: T[] = [];
  let bytes = 0;
  let end: { readonly error?: unknown } | undefined;
  let wake: (() => void) | undefined;
  const notify = (): void => {
    wake?.();
    wake = undefined;
  };
  const finish = (error?: unknown): void => {
    end ??= { error };
    notify();
  };
  const onData = ({ chunk }: { chunk: Buffer }): void => {
    if (end !== undefined) return;
    try {
      // The driver reuses the memory of the chunk.
      batch.push(decode(chunk));
    } catch (error) {
      finish(error);
    }
    bytes += chunk.length;
    if (bytes >= batchBytes) connection.stream.pause();
    notify();
  };
  connection.on('copyData', onData);
  client.query(sql).then(() => finish(), finish);
  try {
    while (end === undefined || batch.length > 0) {
      if (batch.length === 0) await new Promise<void>((resolve) => (wake = resolve));
      bytes = 0;
      connection.stream.resume();
      const items = batch.splice(0);
      for (let at = 0; at < items.length; at += batchItems) yield items.slice(at, at + batchItems);
    }
    if (end.error !== undefined) throw end.error;
  } finally {
    connection.off('copyData', onData);
    connection.stream.resume();
  }
}
