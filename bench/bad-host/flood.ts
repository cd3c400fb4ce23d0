/** Writes at full speed, or at a steady rate. It runs as an `Agent`, so that it does not delay the measured client. */

import { randomBytes } from 'node:crypto';
import { Client } from '@naru/client';
import { serveRequests } from '../../tests/harness/faults/agent.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { atRate } from '../pace.ts';
import { assignmentsFrom } from './placement.ts';

export interface Flood {
  readonly partitions: number;
  /** Records of 1 KiB. The default is as many as the cluster acknowledges. */
  readonly perSecond?: number;
}

type Request = { readonly id: number } & (
  | ({ readonly command: 'start'; readonly bootstrapServers: string; readonly host: number } & Flood)
  /** Responds with the acknowledged records per second. */
  | { readonly command: 'stop' }
);

const topic = 'flood';
const configs = {
  'min.insync.replicas': 2,
  'segment.bytes': 2 ** 26,
  'retention.bytes': 2 ** 27,
  'file.delete.delay.ms': 0,
};
let isStopped = false;
let rate: Promise<number> | undefined;

async function flood(client: Client, { partitions, perSecond }: Flood): Promise<number> {
  // With small batches, the round trips would limit the rate before the brokers do.
  const producer = client.producer({ batchSize: 262_144 });
  const [value, startMs] = [randomBytes(1_024), performance.now()];
  let acknowledged = 0;
  let failure: Error | undefined;
  let sent = 0;
  const send = (): boolean =>
    producer.send({ topic, partition: sent++ % partitions, value }, (error) => {
      if (error) failure ??= error;
      else acknowledged++;
    });
  while (!isStopped) {
    if (perSecond !== undefined) await atRate(perSecond, perSecond, send);
    else if (!send()) await producer.ready();
  }
  if (failure !== undefined) throw failure;
  return Math.round((1_000 * acknowledged) / (performance.now() - startMs));
}

serveRequests(async (request: Request) => {
  if (request.command === 'stop') {
    isStopped = true;
    return rate;
  }
  const { bootstrapServers, partitions, host } = request;
  const client = new Client({ bootstrapServers });
  await createTopic(client, { name: topic, assignments: assignmentsFrom(host, partitions), configs });
  rate = flood(client, request);
  return 0;
});
