import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { Client } from '@naru/client';
import { apis, encodeRequest } from '@naru/kafka-protocol';
import { brokerMethods } from '@naru/rpc';
import type { Address } from '@naru/runtime';
import { ExpensiveRequests, mebibyte, range, zerosBatch } from '../../tests/harness/expensive-requests.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import type { Figure } from '../report.ts';

const topicsCount = 1_000;
const entriesMax = 25_000;

/** Sends heartbeats, which never wait for other requests, and stores the longest round trip in microseconds. */
const probeSource = `
const { workerData: { host, port, frame, longest } } = require('node:worker_threads');
const socket = require('node:net').connect({ host, port, noDelay: true }, send);
let sentMs;
function send() { sentMs = performance.now(); socket.write(frame); }
socket.on('error', () => {}).on('data', () => {
  const micros = Math.round((performance.now() - sentMs) * 1000);
  if (micros > Atomics.load(longest, 0)) Atomics.store(longest, 0, micros);
  setTimeout(send, 1);
});`;

/** The probe has a thread of its own, because building and decoding the requests blocks this one. */
function startProbe(address: Address): AsyncDisposable & { takeLongestMs(): number } {
  const longest = new Int32Array(new SharedArrayBuffer(4));
  const heartbeat = { groupId: 'probe', generationId: 1, memberId: 'probe' };
  const frame = Buffer.concat(encodeRequest(apis.heartbeat, 0, 1, 'probe', heartbeat));
  const worker = new Worker(probeSource, { eval: true, workerData: { ...address, frame, longest } });
  return {
    takeLongestMs: () => Atomics.exchange(longest, 0, 0) / 1_000,
    [Symbol.asyncDispose]: async () => void (await worker.terminate()),
  };
}

type Case = readonly [name: string, send: () => Promise<unknown>];

function recordCases(requests: ExpensiveRequests): Case[] {
  // A zstd frame that declares this size would be rejected without any work.
  const bomb = zerosBatch(120 * mebibyte, 1, 'gzip');
  const largest = zerosBatch(16 * mebibyte - 1_024, 1, 'gzip');
  const many = zerosBatch(0, 210_000);
  const small = zerosBatch(0, 1, 'none');
  const search = { name: 'plain', partitions: range(16).map((timestamp) => ({ partitionIndex: 0, timestamp })) };
  const appends = { name: 'large', partitions: range(entriesMax - 1).map(() => ({ index: 1, records: small })) };
  return [
    ['Produce, 20 × 120 MiB decompressed, rejected', () => requests.produce('compacted', 20, bomb)],
    ['Produce, 8 × 16 MiB decompressed', () => requests.produce('compacted', 8, largest)],
    ['Produce, 8 × 210,000 records', () => requests.produce('compacted', 8, many)],
    [
      'Produce, 25,000 batches',
      () => requests.kafka(apis.produce, 9, { acks: 1, timeoutMs: 30_000, topics: [appends] }),
    ],
    [
      'ListOffsets, 16 searches in batches of 120 MiB',
      async () => {
        for (let i = 0; i < 10; i++) await requests.produce('plain', 1, bomb);
        await requests.kafka(apis.listOffsets, 7, { replicaId: -1, topics: [search] });
      },
    ],
    ['console, 10 records of 120 MiB', () => requests.console('topics/plain/records')],
    ['console, 8 partitions with batches of 16 MiB', () => requests.console('topics/compacted/records?from=oldest')],
  ];
}

function listCases(requests: ExpensiveRequests): Case[] {
  const names = range(entriesMax).map((i) => `name-${i}`);
  const topics = names.slice(0, topicsCount).flatMap((name) => [name, name, name]);
  const configs = (of: readonly string[]) => {
    const resources = of.map((resourceName) => ({ resourceType: 2, resourceName, configurationKeys: null }));
    return requests.kafka(apis.describeConfigs, 4, { resources, includeDocumentation: true });
  };
  const offsets = {
    name: 'plain',
    partitions: range(entriesMax - 1).map(() => ({ partitionIndex: 0, timestamp: -1 })),
  };
  const allTopics = { topics: [], allTopics: true };
  return [
    ['CreateTopics, 50 × 20,000 partitions, rejected', () => requests.validateTopics(50, 20_000)],
    ['CreateTopics, 20,000 partitions, validate only', () => requests.validateTopics(1, 20_000)],
    ['CreateTopics, 10,000 topics, validate only', () => requests.validateTopics(10_000, 2)],
    ['DescribeConfigs, one topic 25,000 times', () => configs(names.map(() => 'plain'))],
    ['DescribeConfigs, 1,000 topics 3 times', () => configs(topics)],
    [
      'DescribeConfigs, 1,000 topics 3 times, gRPC',
      async () => {
        const resources = topics.map((name) => ({ type: 'topic', name }));
        await (await requests.grpc()).call(brokerMethods.describeConfigs, { resources });
      },
    ],
    ['DescribeGroups, 25,000 groups', () => requests.kafka(apis.describeGroups, 5, { groups: names })],
    ['ListOffsets, 25,000 entries', () => requests.kafka(apis.listOffsets, 7, { replicaId: -1, topics: [offsets] })],
    [
      'Metadata, 25,000 topics',
      () =>
        requests.kafka(apis.metadata, 9, { topics: names.map((name) => ({ name })), allowAutoTopicCreation: false }),
    ],
    ['Metadata of all topics, 300 pipelined', () => requests.kafka(apis.metadata, 9, { topics: null }, 300)],
    [
      'Metadata of all topics, 300 concurrent, gRPC',
      async () => {
        const channel = await requests.grpc();
        await Promise.all(range(300).map(async () => void (await channel.call(brokerMethods.metadata, allTopics))));
      },
    ],
    ['HTTP, metrics of 1,000 topics', () => requests.metric('naru_unread_response_bytes')],
    [
      '30 connections × 50 fetches, never read',
      async () => {
        for (let i = 0; i < 30; i++) await requests.fetchWithoutReading('large');
        await sleep(3_000);
      },
    ],
  ];
}

function manyTopicsCase(client: Client): Case {
  const topics = range(topicsCount).map((i) => ({ name: `name-${i}`, partitions: 1 }));
  return ['CreateTopics, 1,000 topics', () => client.admin().createTopics(topics, { timeoutMs: 120_000 }).orThrow()];
}

function deletionCase(client: Client): Case {
  const names = range(topicsCount).map((i) => `name-${i}`);
  return ['DeleteTopics, 1,000 topics', () => client.admin().deleteTopics(names, { timeoutMs: 120_000 }).orThrow()];
}

async function createTopics(client: Client): Promise<void> {
  const topics = [
    { name: 'compacted', partitions: 20, configs: { 'cleanup.policy': 'compact' } },
    { name: 'plain', partitions: 1 },
    { name: 'large', partitions: 2 },
  ];
  await client.admin().createTopics(topics, { timeoutMs: 120_000 }).orThrow();
  const producer = client.producer();
  const value = randomBytes(500_000);
  for (let i = 0; i < 120; i++) await producer.send({ topic: 'large', partition: 0, value });
}

/** Sends the largest allowed form of each expensive request, and measures its effect on the broker. */
export async function benchRequests(): Promise<Figure[]> {
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1 });
  await using client = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
  await using requests = new ExpensiveRequests(cluster);
  await createTopics(client);
  await using probe = startProbe(requests.address);
  const residentMiB = async (): Promise<number> => (await requests.metric('process_resident_memory_bytes')) / mebibyte;
  const figures: Figure[] = [];
  let unreadMiB = 0;
  const cases = [manyTopicsCase(client), ...recordCases(requests), ...listCases(requests), deletionCase(client)];
  for (const [name, send] of cases) {
    const beforeMiB = await residentMiB();
    await sleep(200);
    probe.takeLongestMs();
    await send();
    await sleep(50);
    const value = probe.takeLongestMs();
    const grownMiB = Math.round((await residentMiB()) - beforeMiB);
    const note = `resident memory ${grownMiB < 0 ? '' : '+'}${grownMiB} MiB`;
    figures.push({ name: `longest block: ${name}`, value, unit: 'ms', aim: { value: 100, bound: 'at most' }, note });
    unreadMiB = Math.max(unreadMiB, (await requests.metric('naru_unread_response_bytes')) / mebibyte);
  }
  return [
    ...figures,
    {
      name: 'unread responses of the 30 connections',
      value: unreadMiB,
      unit: 'MiB',
      aim: { value: 256, bound: 'at most' },
    },
  ];
}
