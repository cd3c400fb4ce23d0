// The growth of share partitions, jobs and fetch sessions.
import { connect } from 'node:net';
import { Client } from '@naru/client';
import { apis } from '@naru/kafka-protocol';
import { brokerMethods, shareMethods } from '@naru/rpc';
import { batchOf, produce } from '../../harness/aged/requests.ts';
import { host, Line, retry } from '../../harness/aged/wire.ts';
import { range } from '../../harness/expensive-requests.ts';
import { heartbeat, leaveAll } from './groups.ts';
import { configure } from './metadata.ts';
import { clientId, type Growth, nameOf, type Stage, topic } from './stage.ts';

/** A share session on its own connection. The returned function sends its next ShareFetch. */
async function openSession(stage: Stage, groupId: string, memberId = 'm') {
  await heartbeat(stage, 'share', groupId, { subscribedTopicNames: [topic] }, memberId);
  const line = new Line(connect(stage.port, host));
  stage.closers.push(() => line.socket.destroy());
  let epoch = 0;
  return async (indexes: number[], fields: object = {}, batches: object[] = []) => {
    const topics = [{ topicId: stage.topicId, partitions: indexes.map((i) => ({ partitionIndex: i, batches })) }];
    const limits = { maxWaitMs: 20, maxBytes: 1_000_000, maxRecords: 2_000, batchSize: 2_000, ...fields };
    const request = { groupId, memberId, shareSessionEpoch: epoch++, topics: topics as [], ...limits };
    return (await line.call(apis.shareFetch, 1, request, clientId)).responses[0]?.partitions[0]?.acquiredRecords ?? [];
  };
}

const ofShares = { kinds: ['share-partitions'], isVolatile: true, cure: leaveAll } as const;

export const jobQueues: Growth = {
  ...ofShares,
  name: 'sixty job queues',
  steps: 60,
  width: 60,
  partitions: 500,
  heapMiB: 128,
  step: async (stage, i) => (await openSession(stage, nameOf(i)))(range(500), { maxWaitMs: 5_000 }),
};

export const workers: Growth = {
  name: 'thirty workers of the SDK',
  kinds: ['share-partitions'],
  steps: 30,
  partitions: 600,
  heapMiB: 128,
  async step({ bootstrapServers, closers }, i) {
    const client = new Client({ bootstrapServers, clientId, logger: false });
    client.worker({ groupId: nameOf(i), topics: [topic] }, async () => {});
    closers.push(() => client.close());
  },
};

export const shareSessions: Growth = {
  ...ofShares,
  name: 'share sessions in small steps',
  steps: 800,
  partitions: 300,
  async step(stage, i) {
    const fetch = await openSession(stage, nameOf(i >> 7), `member-${i}`);
    for (const part of range(6)) await fetch(range(50).map((j) => 50 * part + j));
  },
};

function startAtZero(stage: Stage, groupId: string, indexes: number[]): Promise<unknown> {
  const offsets = indexes.map((partition) => ({ topic, partition, startOffset: 0 }));
  return stage.grpc(shareMethods.alterShareGroupOffsets, { groupId, offsets });
}

/** Every other job fails, and waits for its retry. */
export const unfinishedJobs: Growth = {
  ...ofShares,
  name: 'unfinished jobs',
  kinds: ['share-partitions', 'groups'],
  steps: 80,
  width: 4,
  partitions: 1,
  async prepare(stage) {
    for (const _ of range(20)) await retry(() => produce(stage.wire, topic, batchOf(range(500).map(String))));
    const set = {
      'share.auto.offset.reset': 'earliest',
      'share.retry.backoff.ms': '3000000',
      'share.retry.backoff.max.ms': '3000000',
    };
    await configure(
      stage,
      'group',
      range(80).map((i) => nameOf(i)),
      set,
    );
  },
  async step(stage, i) {
    const fetch = await openSession(stage, nameOf(i));
    for (let acquired = await fetch([0], { maxWaitMs: 1_000 }); acquired.length > 0; ) {
      const batches = acquired.map((span) => ({
        ...span,
        acknowledgeTypes: range(span.lastOffset - span.firstOffset + 1).map((j) => 1 + (j % 2)),
      }));
      acquired = await fetch([0], { maxWaitMs: 200 }, batches);
    }
  },
};

/** Each group holds the first job of 1,000 keys, and indexes all others in its search for more. */
export const waitingJobs: Growth = {
  ...ofShares,
  name: 'jobs that wait for their keys',
  steps: 200,
  width: 4,
  partitions: 1,
  async prepare(stage) {
    const jobs = range(100_000).map((i) => ({ topic, key: `${i % 1_000}`, value: '' }));
    await stage.client.producer({ batchSize: 16_384 }).sendMany(jobs);
    const set = { 'share.auto.offset.reset': 'earliest', 'share.key.concurrency': '1' };
    await configure(
      stage,
      'group',
      range(200).map((i) => nameOf(i)),
      set,
    );
  },
  async step(stage, i) {
    const fetch = await openSession(stage, nameOf(i));
    while ((await fetch([0], { maxWaitMs: 500 })).length > 0);
  },
};

export const shareOffsets: Growth = {
  name: 'share offsets in small steps',
  kinds: ['groups'],
  steps: 300 * 10,
  partitions: 300,
  step: (stage, i) =>
    startAtZero(
      stage,
      nameOf(i % 300),
      range(25).map((j) => 25 * Math.floor(i / 300) + j),
    ),
};

export const deadJobLists: Growth = {
  ...ofShares,
  name: 'share partitions that list their dead jobs',
  steps: 250,
  async step(stage, i) {
    const request = { groupId: nameOf(i), topic, maxJobs: 1 };
    await startAtZero(stage, request.groupId, range(50));
    await Promise.all(range(50).map((partition) => stage.grpc(shareMethods.listDeadJobs, { ...request, partition })));
  },
};

/** The topic need not exist. */
export const fetchSessions: Growth = {
  name: 'fetch sessions in small steps',
  kinds: ['fetch-sessions'],
  steps: 200,
  isVolatile: true,
  async step({ port }, i) {
    const line = new Line(connect(port, host));
    for (let sessionEpoch = 0, sessionId = 0; sessionEpoch < 4; sessionEpoch++) {
      const partitions = range(250).map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 1 }));
      // A key takes its own copy of the topic's name only when a later request names its partition again.
      const topics = range(sessionEpoch + 1).map((epoch) => ({ topic: nameOf(`${i}-${epoch}`, 249), partitions }));
      const request = { maxWaitMs: 0, minBytes: 0, sessionId, sessionEpoch, topics };
      ({ sessionId } = await line.send(apis.fetch, 11, request, clientId));
    }
    line.socket.destroy();
  },
};

export const fetchStreams: Growth = {
  name: 'fetch streams',
  kinds: ['fetch-sessions'],
  steps: 700,
  partitions: 300,
  isVolatile: true,
  async step(stage) {
    const position = { topic, topicId: '', fetchOffset: 0, currentLeaderEpoch: -1, lastFetchedEpoch: -1, maxBytes: 1 };
    const partitions = range(300).map((partition) => ({ ...position, partition }));
    const stream = (await stage.connect()).open(brokerMethods.fetch);
    await new Promise((resolve) => {
      stream.handle({ onMessage: resolve, onClose: resolve });
      stream.send({ ...brokerMethods.fetch.request.decode(new Uint8Array()), wantData: true, partitions });
    });
  },
};
