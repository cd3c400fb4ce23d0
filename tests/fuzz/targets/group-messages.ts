import {
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
  ProtocolError,
} from '@naru/kafka-protocol';
import { assertSame } from '../assert-same.ts';
import { decoded, type FuzzTarget } from '../target.ts';

const partitions = [
  { topic: 'orders', partition: 0 },
  { topic: 'orders', partition: 1 },
];
const subscription = { topics: ['orders'], userData: null, ownedPartitions: partitions, generationId: 3, rackId: 'r' };

/** The messages that members of a consumer group exchange. */
export const target: FuzzTarget = {
  seeds: [
    encodeSubscription(subscription),
    encodeSubscription(subscription, 0),
    encodeAssignment({ partitions, userData: null }),
  ],
  check: (input) => {
    const read = decoded(() => decodeSubscription(input), ProtocolError);
    if (read !== undefined) assertSame(ordered(decodeSubscription(encodeSubscription(read))), ordered(read));
    const assignment = decoded(() => decodeAssignment(input), ProtocolError);
    if (assignment !== undefined) decodeAssignment(encodeAssignment(assignment));
    return read !== undefined || assignment !== undefined;
  },
};

/** A topic that occurs twice is encoded once, with the partitions of both. */
function ordered<Read extends { readonly ownedPartitions: readonly { readonly topic: string }[] }>(read: Read): Read {
  return { ...read, ownedPartitions: read.ownedPartitions.toSorted((a, b) => (a.topic < b.topic ? -1 : 1)) };
}
