// The growth of producers, transactions and scheduled records.
import { connect } from 'node:net';
import { apis } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { scheduleMethods } from '@naru/rpc';
import { batchOf, commit, initProducer, produce } from '../../harness/aged/requests.ts';
import { chunks, host, inParallel, Line, retry, Wire } from '../../harness/aged/wire.ts';
import { range } from '../../harness/expensive-requests.ts';
import { configure } from './metadata.ts';
import { clientId, type Growth, hourMs, nameOf, type Stage, topic } from './stage.ts';

const all = range(50);
const unusedId = 1_000_000;

function expireProducers(stage: Stage): Promise<unknown> {
  return configure(stage, 'broker', [''], { 'producer.id.expiration.ms': '5000' });
}

const ofProducers = { kinds: ['producers'], steps: 8_000, cure: expireProducers } as const;

export const producers: Growth = {
  ...ofProducers,
  name: 'producers',
  step: ({ wire }, i) => produce(wire, topic, batchOf(['value'], Date.now(), unusedId + i)),
};

export const markers: Growth = {
  ...ofProducers,
  name: 'markers of unknown producers',
  step(stage, i) {
    const marker = { producerId: unusedId + i, producerEpoch: 0, transactionResult: false, coordinatorEpoch: 0 };
    const topics = [{ name: topic, partitionIndexes: all }];
    return stage.kafka(apis.writeTxnMarkers, 1, { markers: [{ ...marker, topics }] });
  },
};

export const verifications: Growth = {
  name: 'records of unknown transactions',
  kinds: [],
  steps: 1_200,
  async step(stage, i) {
    const producer = { producerId: unusedId + i, producerEpoch: 0, baseSequence: 0 };
    const builder = new BatchBuilder({ ...producer, capacityBytes: 256, isTransactional: true });
    builder.append(null, null, Date.now());
    const records = builder.close();
    const topics = [{ name: topic, partitions: all.map((index) => ({ index, records })) }];
    await stage
      .kafka(apis.produce, 9, { transactionalId: 'unknown', acks: -1, timeoutMs: 30_000, topics })
      .catch((error: Error) => error.message === 'INVALID_PRODUCER_ID_MAPPING' || Promise.reject(error));
  },
};

export const quotaAccounts: Growth = {
  name: 'quota accounts of long client ids',
  kinds: [],
  steps: 100,
  partitions: 1,
  settings: { 'quota.window.size.seconds': 600 },
  prepare(stage) {
    const ops = [
      { key: 'producer_byte_rate', value: 1e6, remove: false },
      { key: 'request_percentage', value: 100, remove: false },
    ];
    const entity = [{ entityType: 'client-id', entityName: null }];
    return stage.kafka(apis.alterClientQuotas, 1, { entries: [{ entity, ops }], validateOnly: false });
  },
  async step({ port }, i) {
    let count = 0;
    using wire = new Wire([port], () => nameOf(`${i}-${count++}`, 1_000));
    await inParallel(100, 4, () => produce(wire, topic, batchOf(['value'])));
  },
};

export function transactionalIds(length: number): Growth {
  return {
    name: `transactional ids of ${length} characters`,
    kinds: ['transactional-ids'],
    steps: Math.ceil(9e7 / length),
    width: 64,
    step: ({ wire }, i) => initProducer(wire, nameOf(i, length)),
    cure: (stage) => stage.restart({ 'transactional.id.expiration.ms': 20_000 }),
  };
}

/** A producer must keep to one connection. */
async function inTransaction(
  stage: Stage,
  i: number,
  work: (call: Line['call'], id: { transactionalId: string; producerId: number; producerEpoch: 0 }) => Promise<unknown>,
): Promise<void> {
  const producerId = await initProducer(stage.wire, nameOf(i), 900_000);
  stage.notes.set(nameOf(i), producerId);
  const line = new Line(connect(stage.port, host));
  const call: Line['call'] = (api, version, request) => line.call(api, version, request, clientId);
  await work(call, { transactionalId: nameOf(i), producerId, producerEpoch: 0 }).finally(() => line.socket.destroy());
}

/** As `naru transactions` ends them. */
async function abortAll(stage: Stage): Promise<void> {
  const ids = [...stage.notes.keys()];
  await inParallel(ids.length, 8, (i) => retry(() => initProducer(stage.wire, ids[i])));
  await expireProducers(stage);
}

export const openTransactions: Growth = {
  name: 'partitions of open transactions in small steps',
  kinds: ['transactions'],
  steps: 1_500,
  partitions: 200,
  exceedsHeap: 'The charge includes the producers that the markers will leave.',
  step: (stage, i) =>
    inTransaction(stage, i, async (call, id) => {
      for (const partitions of chunks(range(200), 50))
        await call(apis.addPartitionsToTxn, 3, { ...id, topics: [{ name: topic, partitions }] });
    }),
  cure: abortAll,
};

export const emptyTransactions: Growth = {
  ...ofProducers,
  name: 'transactions without records',
  step: (stage, i) =>
    inTransaction(stage, i, async (call, id) => {
      await call(apis.addPartitionsToTxn, 3, { ...id, topics: [{ name: topic, partitions: all }] });
      await call(apis.endTxn, 3, { ...id, committed: false });
    }),
};

/** All transactions repeat the offsets that the group already has. */
export function pendingOffsets(length: number): Growth {
  const [groupId, metadata] = ['pending', 'x'.repeat(length)];
  const partitions = all.map((i) => ({ partitionIndex: i, committedOffset: 0, committedMetadata: metadata }));
  return {
    name: `offsets of open transactions with ${length} characters`,
    kinds: ['transactions'],
    steps: 6_000,
    prepare: ({ wire }) => commit(wire, groupId, { topics: [topic], partitions: all, metadata }),
    step: (stage, i) =>
      inTransaction(stage, i, async (call, id) => {
        await call(apis.addOffsetsToTxn, 3, { ...id, groupId });
        await call(apis.txnOffsetCommit, 3, { ...id, groupId, topics: [{ name: topic, partitions }] });
      }),
    cure: abortAll,
  };
}

const once = { partition: 0, content: { headers: [] }, delayMs: 24 * hourMs, recurrence: undefined };
const daily = { ...once, delayMs: undefined, recurrence: { everyMs: 24 * hourMs, cron: '', timeZone: '' } };

/** Without a schedule, the records of step `i` are cancelled. */
function alter(stage: Stage, i: number, idLength: number, schedule?: typeof once | typeof daily): Promise<unknown> {
  const changes = range(500).map((j) => ({ id: nameOf(`${i}-${j}`, idLength), schedule, sendNow: false }));
  const sequence = [once, daily, undefined].indexOf(schedule) + 1;
  return stage.grpc(scheduleMethods.alterSchedules, { topic, sender: nameOf(i), sequence, changes });
}

function cancelAll(idLength: number): NonNullable<Growth['cure']> {
  return (stage) => {
    const steps = [...stage.notes.values()] as number[];
    return inParallel(steps.length, 4, (i) => retry(() => alter(stage, steps[i] as number, idLength)));
  };
}

async function schedule(stage: Stage, i: number, idLength: number): Promise<void> {
  await alter(stage, i, idLength, once);
  stage.notes.set(nameOf(i), i);
}

const ofSchedules = { kinds: ['scheduled-records'], width: 4 } as const;

export const scheduledRecords: Growth = {
  ...ofSchedules,
  name: 'scheduled records',
  steps: 1_800,
  exceedsHeap: 'The index is outside the heap.',
  prepare: ({ client }) => client.producer().schedule({ topic, value: 'first' }, { delayMs: hourMs }),
  step: (stage, i) => schedule(stage, i, 0),
  cure: cancelAll(0),
};

export const scheduleRules: Growth = {
  ...ofSchedules,
  name: 'scheduled records that become rules',
  steps: 250,
  async prepare(stage) {
    await scheduledRecords.prepare?.(stage);
    await inParallel(250, 4, (i) => retry(() => schedule(stage, i, 200)));
  },
  step: (stage, i) => alter(stage, i % 250, 200, daily),
  cure: cancelAll(200),
};
