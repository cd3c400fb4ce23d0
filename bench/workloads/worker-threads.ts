import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@naru/client';
import { errorCodes } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { ExpensiveRequests } from '../../tests/harness/expensive-requests.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { type Figure, quantile } from '../report.ts';

const recordsPerBatch = 8_000;
const batches = 60;
const probePauseMs = 2;

/** A batch of about 1 MB before compression, half of whose keys recur in every batch. */
function keyedBatch(index: number): Uint8Array {
  const builder = new BatchBuilder({ compression: 'gzip' });
  for (let i = 0; i < recordsPerBatch; i++) {
    const key = i % 2 === 0 ? `common-${i}` : `own-${index}-${i}`;
    builder.append(Buffer.from(key), Buffer.alloc(100, `${(i * 7_919) % 1_009} `), Date.now());
  }
  return builder.close();
}

/** Measures the latency of small writes while the broker checks compressed batches, and while it compacts them. */
export async function benchWorkerThreads(): Promise<Figure[]> {
  const brokerSettings = { 'log.cleaner.backoff.ms': '100' };
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1, brokerSettings });
  await using client = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
  await using requests = new ExpensiveRequests(cluster);
  const configs = { 'check.records': 'true', 'segment.bytes': '1048576' };
  const topics = [
    { name: 'probe', partitions: 1 },
    { name: 'keyed', partitions: 1, configs },
  ];
  await client.admin().createTopics(topics).orThrow();
  const producer = client.producer({ 'linger.ms': 0, acks: 1, 'enable.idempotence': false });
  const p99During = async (name: string, work: () => Promise<unknown>): Promise<Figure> => {
    const latencies: number[] = [];
    let isDone = false;
    const probe = async (): Promise<void> => {
      for (; !isDone; await sleep(probePauseMs)) {
        const sentMs = performance.now();
        await producer.send({ topic: 'probe', value: 'probe' });
        latencies.push(performance.now() - sentMs);
      }
    };
    const startMs = performance.now();
    await Promise.all([probe(), work().finally(() => (isDone = true))]);
    const sorted = Float64Array.from(latencies).sort();
    const tookMs = Math.round(performance.now() - startMs);
    const note = `p50 ${quantile(sorted, 0.5).toFixed(1)} ms, ${sorted.length} writes in ${tookMs} ms`;
    return { name: `p99 of small writes ${name}`, value: quantile(sorted, 0.99), unit: 'ms', note };
  };
  const load = Array.from({ length: batches }, (_, index) => keyedBatch(index));
  const produce = async (some: readonly Uint8Array[]): Promise<void> => {
    for (const batch of some) {
      const [result] = await requests.produce('keyed', 1, batch);
      if (result?.errorCode !== errorCodes.NONE) throw new Error(`a batch was rejected: ${result?.errorMessage}`);
    }
  };
  const compact = async (): Promise<void> => {
    const change = { resource: { type: 'topic', name: 'keyed' }, set: { 'cleanup.policy': 'compact' } } as const;
    await client.admin().incrementalAlterConfigs([change]).orThrow();
    for (let polls = 0; polls < 200; polls++) {
      await sleep(250);
      if ((await requests.metric('naru_cleaner_passes')) > 0) return;
    }
    throw new Error('the log was not compacted');
  };
  await p99During('to warm up', () => Promise.all([produce(load.slice(0, 3)), sleep(1_000)]));
  return [
    await p99During('alone', () => sleep(1_000)),
    await p99During('while gzip batches are checked', () => produce(load)),
    await p99During('while gzip batches are compacted', compact),
  ];
}
