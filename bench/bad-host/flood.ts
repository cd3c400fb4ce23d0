/** Writes as fast as the cluster acknowledges. It runs as an `Agent`, so that it does not delay the measured client. */

import { randomBytes } from 'node:crypto';
import { Client } from '@naru/client';
import { serveRequests } from '../../tests/harness/faults/agent.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { assignmentsFrom } from './placement.ts';

type Request = { readonly id: number } & (
  | { readonly command: 'start'; readonly bootstrapServers: string; readonly partitions: number; readonly host: number }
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

async function flood(client: Client, partitions: number): Promise<number> {
  // With small batches, the round trips would limit the rate before the brokers do.
  const producer = client.producer({ batchSize: 262_144 });
  const [value, startMs] = [randomBytes(1_024), performance.now()];
  let acknowledged = 0;
  let failure: Error | undefined;
  for (let i = 0; !isStopped; i++) {
    const hasRoom = producer.send({ topic, partition: i % partitions, value }, (error) => {
      if (error) failure ??= error;
      else acknowledged++;
    });
    if (!hasRoom) await producer.ready();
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
  rate = flood(client, partitions);
  return 0;
});
