// Requests to the leader of a partition, including those that no correct client sends.
import { apis } from '@naru/kafka-protocol';
import type { Script } from './stage.ts';
import { accept, type Batch, type FetchFields, gap, reject, release, renew } from './wire-member.ts';

export const sessionsMax = 60;
const unknownId = 'bm8tc3VjaC10b3BpYy1pZA';
const strictly = (maxRecords: number) => ({ maxRecords, batchSize: maxRecords, shareAcquireMode: 1 });
const renewal = { isRenewAck: true, maxWaitMs: 0, minBytes: 0, maxBytes: 0, maxRecords: 0, batchSize: 0 };

/** The member holds the offsets 0 to 4. */
// biome-ignore format: one case per line
const acknowledgements: Readonly<Record<string, readonly Batch[]>> = {
  'a type for each offset': [[0, 4, accept, release, reject, gap, release]],
  'overlapping ranges': [[0, 2, accept], [1, 3, accept]],
  'ranges that share one offset': [[0, 2, accept], [2, 3, accept]],
  'descending ranges': [[3, 4, accept], [0, 1, accept]],
  'a reversed range': [[3, 1, accept]],
  'a negative offset': [[-5, 1, accept]],
  'no type': [[0, 1]],
  'too few types': [[0, 2, accept, accept]],
  'too many types': [[0, 0, accept, accept]],
  'type 5': [[0, 1, 5]],
  'type -1': [[0, 1, -1]],
  'a renewal without its flag': [[0, 1, renew]],
  'undelivered offsets': [[7, 8, accept]],
  'a range that ends far behind the log': [[0, 2 ** 50, accept]],
  'a valid and an undelivered range': [[0, 1, accept], [7, 8, accept]],
};

function acknowledging(batches: readonly Batch[]): Script {
  return async (s) => {
    const a = await s.holder(5);
    await s.note('ShareAcknowledge', a.acknowledge(batches));
    await a.acknowledge([], { shareSessionEpoch: -1 });
    await s.note('remaining records', a.take());
  };
}

const fetches: Readonly<Record<string, FetchFields>> = {
  'a limit inside a batch': { maxRecords: 7 },
  'a strict limit': strictly(7),
  'a limit of 0 records': { maxRecords: 0 },
  'a negative limit': { maxRecords: -1 },
  'a limit of 1 byte': { maxBytes: 1 },
  'a limit of 0 bytes': { maxBytes: 0 },
  'a minimum that is not reached': { minBytes: 100_000 },
  'an unknown acquire mode': { shareAcquireMode: 7 },
  'no partitions in an open session': { topics: [] },
  'no wait': { maxWaitMs: 0 },
};

function fetching(fields: FetchFields): Script {
  return async (s) => {
    const a = await s.holder(1);
    await s.produce(5, 5, 5);
    await s.note('ShareFetch', a.fetch(fields));
  };
}

export const leaderScripts: Readonly<Record<string, Script>> = {
  ...Object.fromEntries(
    Object.entries(acknowledgements).map(([name, all]) => [`acknowledge ${name}`, acknowledging(all)]),
  ),
  ...Object.fromEntries(Object.entries(fetches).map(([name, fields]) => [`fetch with ${name}`, fetching(fields)])),

  'foreign and repeated acknowledgements': async (s) => {
    const a = await s.holder(5);
    const b = await s.holder(5);
    await s.note('foreign', b.acknowledge([[0, 1, accept]]));
    await s.note('foreign in a fetch', b.fetch({}, [[0, 1, accept]]));
    await s.note('foreign renewal', b.acknowledge([[0, 1, renew]], renewal));
    await s.note('partly foreign', a.acknowledge([[3, 6, accept]]));
    await s.note('own', a.acknowledge([[3, 3, accept]]));
    await s.note('repeated', a.acknowledge([[3, 3, accept]]));
    await a.acknowledge([[0, 0, accept]]);
    await s.note('repeated below the start offset', a.acknowledge([[0, 0, accept]]));
    await s.note('partly below the start offset', a.acknowledge([[0, 1, accept]]));
    await a.acknowledge([[4, 4, release]]);
    await s.note('released', a.acknowledge([[4, 4, accept]]));
    await s.note('invalid in a fetch', a.fetch({}, [[2, 2, 9]]));
  },

  'session epochs': async (s) => {
    await s.produce(5);
    const a = await s.member();
    for (const shareSessionEpoch of [3, -1, -2]) {
      await s.note(`ShareFetch ${shareSessionEpoch} without a session`, a.fetch({ shareSessionEpoch }));
      await s.note(`ShareAcknowledge ${shareSessionEpoch} without a session`, a.acknowledge([], { shareSessionEpoch }));
    }
    await s.note('ShareAcknowledge 0', a.acknowledge([]));
    await s.note('ShareFetch 0 with acknowledgements', a.fetch({}, [[0, 0, accept]]));
    await a.take();
    await s.note('lock duration of ShareFetch', a.lastResponse?.acquisitionLockTimeoutMs);
    await a.fetch({}, [[0, 0, accept]]);
    await s.note('results of an empty fetch that acknowledges', a.lastResponse?.responses.length);
    for (const [name, distance] of Object.entries({ stale: -1, future: 1 })) {
      const fields = { shareSessionEpoch: a.sessionEpoch + distance };
      await s.note(`${name} ShareFetch`, a.fetch(fields, [[1, 1, accept]]));
      await s.note(`${name} ShareAcknowledge`, a.acknowledge([[1, 1, accept]], fields));
    }
    await s.note('the session continues', a.acknowledge([[2, 2, accept]]));
    await s.note('lock duration of ShareAcknowledge', a.lastResponse?.acquisitionLockTimeoutMs);
    await s.note('a final ShareFetch', a.fetch({ shareSessionEpoch: -1 }, [[3, 3, accept]]));
    await s.note('after the end', a.fetch({ shareSessionEpoch: 1 }));
    await s.note('remaining records', a.take());
  },

  'a session is opened again': async (s) => {
    const a = await s.holder(5);
    await s.note('ShareFetch 0', a.fetch({ shareSessionEpoch: 0 }));
    await s.note('records of the first session', a.acknowledge([[0, 4, accept]]));
  },

  'a connection is closed': async (s) => {
    const a = await s.holder(5);
    const b = await s.holder(1);
    a.disconnect();
    await s.note('another member', b.take());
    await s.note('the session', a.acknowledge([[0, 4, accept]]));
  },

  'a member leaves with an open session': async (s) => {
    const a = await s.holder(5);
    await a.heartbeat({ memberEpoch: -1 });
    await s.note('ShareAcknowledge', a.acknowledge([[0, 4, accept]]));
    await s.produce(1);
    await s.note('ShareFetch', a.fetch());
  },

  'a forgotten partition': async (s) => {
    const a = await s.holder(5);
    await s.produce(1);
    await s.note('ShareFetch', a.fetch({ topics: [], forgottenTopics: [{ topicId: s.topicId, partitions: [0] }] }));
    await s.note('ShareAcknowledge', a.acknowledge([[0, 1, accept]]));
    await s.note('another member', (await s.member()).take());
  },

  'unknown names': async (s) => {
    await s.produce(1);
    await s.note('group', s.stranger().fetch({ maxWaitMs: 10_000 }));
    const a = await s.holder(1);
    for (const fields of [{ groupId: null }, { groupId: '' }, { memberId: null }, { memberId: '' }]) {
      await s.note(`ShareFetch ${JSON.stringify(fields)}`, s.stranger().fetch({ ...fields, topics: [] }));
      await s.note(
        `ShareAcknowledge ${JSON.stringify(fields)}`,
        a.acknowledge([], { ...fields, shareSessionEpoch: 9 }),
      );
    }
    await s.note('a long member id', s.stranger().fetch({ memberId: 'm'.repeat(37) }));
    await s.note('ShareFetch, topic', s.stranger().fetch({ topics: a.topics([], 0, unknownId) }));
    await s.note('ShareFetch, partition', s.stranger().fetch({ topics: a.topics([], 9) }));
    await s.note('ShareAcknowledge, partition', a.acknowledge([], { topics: a.topics([[0, 0, accept]], 9) }));
    await s.note('ShareAcknowledge, topic', a.acknowledge([], { topics: a.topics([[0, 0, accept]], 0, unknownId) }));
    await s.produce(1);
    await s.note('member', s.stranger().fetch());
  },

  // No other script opens a session on broker 2.
  'another broker': async (s) => {
    const a = await s.member();
    a.brokerId = 2;
    await s.note('ShareFetch', a.fetch());
    await s.note('ShareAcknowledge', a.acknowledge([[0, 0, accept]]));
    const open = () => Object.assign(s.stranger(), { brokerId: 2 }).fetch({ topics: [], maxWaitMs: 0 });
    const results = await Promise.all(Array.from({ length: sessionsMax - 1 }, open));
    await s.note('sessions up to the limit', [...new Set(results)].join());
    await s.note('one more session', open());
    await a.leave();
    await s.note('after a session has ended', open());
  },

  renewal: async (s) => {
    const a = await s.holder(5);
    await s.produce(1);
    await s.note('ShareAcknowledge', a.acknowledge([[0, 1, renew, accept]], renewal));
    await s.note('ShareFetch', a.fetch(renewal, [[0, 0, renew]]));
    await s.note('the flag alone', a.acknowledge([[2, 2, accept]], renewal));
    a.version = 1;
    await s.note('version 1', a.acknowledge([[0, 0, renew]]));
    await s.note('a fetch in version 1', a.fetch({}, [[3, 3, accept]]));
    a.version = 2;
    await s.configure({ 'share.renew.acknowledge.enable': false });
    await s.note('disabled', a.acknowledge([[0, 0, renew]], renewal));
    await s.note('ShareFetch that also asks for records', a.fetch({ isRenewAck: true }, [[0, 0, renew]]));
  },

  'locks expire': async (s) => {
    await s.configure({ 'share.record.lock.duration.ms': 2_000 });
    const a = await s.holder(3);
    await s.note('lock duration', a.lastResponse?.acquisitionLockTimeoutMs);
    await s.note('another member', (await s.member()).take());
    await s.note('a late acknowledgement', a.acknowledge([[0, 2, accept]]));
  },

  'a batch is released repeatedly': async (s) => {
    const a = await s.holder(8);
    let held = '0-7#1';
    for (let round = 1; round <= 5; round++) {
      const ranges = [...held.matchAll(/(\d+)-(\d+)/g)];
      await a.acknowledge(ranges.map(([, first, last]) => [Number(first), Number(last), release]));
      held = await a.fetch();
      await s.note(`after release ${round}`, held);
    }
  },

  'sessions end without acknowledgements': async (s) => {
    const a = await s.holder(8);
    for (let round = 1; round <= 3; round++) {
      await a.acknowledge([], { shareSessionEpoch: -1 });
      await s.note(`after session ${round}`, a.take());
    }
  },

  'the limit of locks': async (s) => {
    await s.configure({ 'share.partition.max.record.locks': 100 });
    await s.produce(50, 50, 50, 50);
    const a = await s.member();
    await s.note('first fetch', a.take(strictly(500)));
    await s.note('at the limit', a.fetch(strictly(500)));
    await a.acknowledge([[1, 99, accept]]);
    await s.note('while only the first record is held', a.fetch(strictly(50)));
  },

  'a batch exceeds the limit of locks': async (s) => {
    await s.configure({ 'share.partition.max.record.locks': 100 });
    await s.produce(200);
    await s.note('ShareFetch', (await s.member()).take());
  },

  'records are deleted': async (s) => {
    const a = await s.holder(5);
    await s.produce(5, 5);
    await a.acknowledge([[3, 4, release]]);
    const topics = [{ name: s.name, partitions: [{ partitionIndex: 0, offset: 7 }] }];
    await s.call(apis.deleteRecords, { topics, timeoutMs: 30_000 }, 1);
    await s.note('ShareFetch', a.take());
    await s.note('deleted records that were held', a.acknowledge([[0, 2, accept]]));
    await s.note('the others', a.acknowledge([[7, 14, accept]]));
  },

  'the topic is deleted and created again': async (s) => {
    const a = await s.holder(5);
    const b = await s.holder(5);
    await s.deleteTopic();
    await a.awaitAssignment(0);
    await s.note('ShareAcknowledge', a.acknowledge([[0, 0, accept]]));
    await s.note('ShareFetch', b.fetch({}, [[5, 5, accept]]));
    await b.leave();
    await s.note('offsets', s.offsets());
    s.topicId = await s.createTopic(s.name);
    await s.produce(2);
    await a.awaitAssignment(1);
    await s.note('the new topic', a.take({ shareSessionEpoch: 0 }));
  },
};
