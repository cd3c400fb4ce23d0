import type { Component, EntryPoint } from '../rules.ts';
import { surfaceOf } from '../surface.ts';

const of = (type: string, names: string): string[] => names.split(/\s+/).map((name) => `${type}.${name}`);

/** Members that deliver no record and take none. Any other public member must belong to an entry point. */
const withoutRecords = new Set([
  ...of('Client', 'constructor admin close asyncDispose'),
  ...of(
    'Producer',
    'cancelScheduled ready flush partitionsFor bufferAvailableBytes counters health close asyncDispose',
  ),
  ...of('Producer', 'initTransactions beginTransaction sendOffsetsToTransaction commitTransaction abortTransaction'),
  ...of('Transaction', 'timeoutMs sendOffsets commit abort isActive'),
  ...of('Consumer', 'enforceRebalance unsubscribe assign assignment subscription groupMetadata partitionsFor'),
  ...of('Consumer', 'seek seekToBeginning seekToEnd position pause resume paused commitSync committed wakeup'),
  ...of('Consumer', 'beginningOffsets endOffsets offsetsForTimes lag currentLag counters health'),
  ...of('Consumer', 'close isClosing asyncDispose'),
  ...of('Worker', 'done counters health pause resume close asyncDispose'),
]);

const ofProducers: EntryPoint['exempt'] = {
  progress: 'a producer reads no input, and a transaction commits only the offsets that it is given',
  start: 'a producer has no position',
  slowness: 'a producer belongs to no group',
};

/** Deserializers, listeners, commit callbacks and acknowledgements take part in every way to read. */
const ofConsumers = ['Client.consumer', ...of('Consumer', 'subscribe commitAsync acknowledge awaitsAcknowledgement')];

export const sdk: Component = {
  kinds: ['producer', 'transactions', 'schedules', 'records', 'batches', 'run', 'mixed', 'exactly-once', 'worker'],
  surface: () =>
    surfaceOf(['Client', 'Producer', 'Transaction', 'Consumer', 'Worker']).filter(
      (name) => !name.includes('(') && !withoutRecords.has(name),
    ),
  entryPoints: {
    producer: {
      members: [
        'Client.producer',
        ...of('Producer', 'send sendMany schedule transaction'),
        ...of('Transaction', 'send sendMany'),
      ],
      exempt: ofProducers,
    },
    "producer's stream": { members: ['Producer.stream'], exempt: ofProducers },
    poll: { members: [...ofConsumers, 'Consumer.poll'], exempt: {} },
    records: { members: [...ofConsumers, ...of('Consumer', 'records asyncIterator')], exempt: {} },
    batches: { members: [...ofConsumers, 'Consumer.batches'], exempt: {} },
    run: { members: [...ofConsumers, 'Consumer.run'], exempt: {} },
    worker: {
      members: ['Client.worker'],
      exempt: { start: 'the leader stores the start of a share group at its first fetch, without the worker' },
    },
  },
};
