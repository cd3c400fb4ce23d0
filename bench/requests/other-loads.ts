// Requests that are expensive for another reason than a long list.
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { apis } from '@naru/kafka-protocol';
import { brokerMethods } from '@naru/rpc';
import { batchOf } from '../../tests/harness/aged/requests.ts';
import { type ExpensiveRequests, mebibyte, range, zerosBatch } from '../../tests/harness/expensive-requests.ts';
import type { Call } from './recipes.ts';

type Load = readonly [name: string, send: () => Promise<unknown>];

async function createTopics(call: Call): Promise<void> {
  const validateOnly = false;
  await call('CreateTopics', {
    name: 'compacted',
    numPartitions: 20,
    configs: { 'cleanup.policy': 'compact' },
    validateOnly,
  });
  for (const name of ['plain', 'large']) await call('CreateTopics', { name, validateOnly });
  const records = batchOf([randomBytes(250_000).toString('hex')]);
  for (let i = 0; i < 120; i++) await call('Produce', { topic: 'large', topicId: null, records });
}

export async function otherLoads(requests: ExpensiveRequests, call: Call): Promise<Load[]> {
  await createTopics(call);
  // The first request loads the code of the console, which `aged` measures.
  await requests.console('topics/plain/records');
  // A zstd frame that declares this size would be rejected without any work.
  const bomb = zerosBatch(120 * mebibyte, 1, 'gzip');
  const largest = zerosBatch(16 * mebibyte - 1_024, 1, 'gzip');
  const many = zerosBatch(0, 210_000);
  const search = { name: 'plain', partitions: range(16).map((timestamp) => ({ partitionIndex: 0, timestamp })) };
  const allTopics = { topics: [], allTopics: true };
  return [
    ['Produce, 20 × 120 MiB decompressed, rejected', () => requests.produce('compacted', 20, bomb)],
    ['Produce, 8 × 16 MiB decompressed', () => requests.produce('compacted', 8, largest)],
    ['Produce, 8 × 210,000 records', () => requests.produce('compacted', 8, many)],
    [
      'ListOffsets, 16 searches in batches of 120 MiB',
      async () => {
        for (let i = 0; i < 10; i++) await requests.produce('plain', 1, bomb);
        await requests.kafka(apis.listOffsets, 7, { replicaId: -1, topics: [search] });
      },
    ],
    ['console, 10 records of 120 MiB', () => requests.console('topics/plain/records')],
    ['console, 8 partitions with batches of 16 MiB', () => requests.console('topics/compacted/records?from=oldest')],
    ['CreateTopics, 50 × 20,000 partitions, rejected', () => requests.validateTopics(50, 20_000)],
    ['CreateTopics, 20,000 partitions, validate only', () => requests.validateTopics(1, 20_000)],
    ['Metadata, all topics, 300 pipelined', () => requests.kafka(apis.metadata, 9, { topics: null }, 300)],
    [
      'Metadata, all topics, 300 concurrent, gRPC',
      async () => {
        const channel = await requests.grpc();
        await Promise.all(range(300).map(async () => void (await channel.call(brokerMethods.metadata, allTopics))));
      },
    ],
    ['HTTP, metrics', () => requests.metric('naru_unread_response_bytes')],
    [
      'Fetch, 30 connections × 50 requests, never read',
      async () => {
        for (let i = 0; i < 30; i++) await requests.fetchWithoutReading('large');
        await sleep(3_000);
      },
    ],
  ];
}
