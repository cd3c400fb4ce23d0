import type { ShareGroupRecord } from '../../records/share-group-records.ts';

export const topicId = 'AAECAwQFBgcICQoLDA0ODw';
export const range = {
  firstOffset: 256,
  lastOffset: 258,
  deliveryCount: 2,
  state: 1,
  dueMs: 4_096,
  failureCount: -1,
  unfinished: null,
};

const member = { rackId: null, clientId: 'c', clientHost: '/h', subscribedTopicNames: ['t'], takesAllPartitions: true };
const epochs = { stateEpoch: 9, leaderEpoch: 2, sequence: 7, initialPartitions: 4 };
const totals = { dead: 8, discarded: 0, evicted: 0, lost: 0, deadLetterTopic: '', isOrdered: false };
const key = { group: 'g', topicId, partition: 3 };

/** One record of each kind. */
export const shareRecords: readonly ShareGroupRecord[] = [
  { kind: 'share-member', group: 'g', member: 'm', value: member },
  { kind: 'share-group', group: 'g', value: { epoch: 5, metadataHash: 6 } },
  { kind: 'share-head', ...key, value: { ...epochs, nextOffset: 512, lastBatchEpoch: 1, ...totals } },
  { kind: 'share-slot', ...key, slot: 1, value: { ranges: [range] } },
  { kind: 'share-dead-jobs', ...key, page: 2, value: { stateEpoch: 9, jobs: Buffer.from('0e140a02', 'hex') } },
];
