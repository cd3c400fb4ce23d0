import type { RunningPod } from './running-pod.ts';

export const topic = 'orders';
/** The user `admin`, from a file in the pods of brokers. */
export const credentials = ['--command-config', '/etc/naru/admin.properties'];
/** How many records the producer sends before its results are read. */
const batchRecords = 500;

export interface Written {
  readonly sent: number;
  readonly acked: number;
  readonly errors: string;
}

/**
 * Runs the verifiable producer in a pod repeatedly until the signal is aborted. `server` contains the bootstrap address
 * and additional flags.
 */
export async function writeUntil(end: AbortSignal, client: RunningPod, server: readonly string[]): Promise<Written> {
  let [sent, acked, errors] = [0, 0, ''];
  while (!end.aborted) {
    const batch = await writeSome(client, [...server, '--throughput', '100'], batchRecords);
    sent += batchRecords;
    acked += batch.acked;
    errors += batch.acked === batchRecords ? '' : batch.errors;
  }
  return { sent, acked, errors };
}

export async function writeSome(client: RunningPod, server: readonly string[], sent: number): Promise<Written> {
  const flags = ['--bootstrap-server', ...server, '--topic', topic, '--max-messages', String(sent)];
  const { stdout, stderr } = await client.exec(['kafka-verifiable-producer.sh', ...flags]);
  // The last line of the producer.
  const line = stdout.split('\n').find((text) => text.includes('"tool_data"'));
  const { acked } = line === undefined ? { acked: 0 } : JSON.parse(line);
  return { sent, acked, errors: stderr };
}
