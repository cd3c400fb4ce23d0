// Writes 200 records a second until it receives a message, and replies with their latencies. It has its own thread,
// because the disturbances block the main one.
import { once } from 'node:events';
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { Client } from '@naru/client';
import { patienceMs } from '../../tests/harness/aged/wire.ts';

const parent = parentPort as MessagePort;
const client = new Client({ bootstrapServers: workerData, clientId: 'quiet', logger: false });
const producer = client.producer({ acks: 'all', lingerMs: 0, deliveryTimeoutMs: patienceMs });

async function send(partition: number): Promise<number> {
  const startMs = performance.now();
  await producer.send({ topic: 'quiet', partition, value: 'value' });
  return performance.now() - startMs;
}

for (;;) {
  await once(parent, 'message');
  // The connections must exist before a measurement, also after a restart.
  const latencies = [0, 1, 2].map(send);
  await Promise.all(latencies.splice(0));
  parent.postMessage('writing');
  // No record waits for the previous one, so a stall counts for every record that it delays.
  const timer = setInterval(() => latencies.push(send(latencies.length % 3)), 5);
  await once(parent, 'message');
  clearInterval(timer);
  parent.postMessage(Float64Array.from(await Promise.all(latencies)).sort());
}
