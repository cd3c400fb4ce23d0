import { ProtocolError } from '@naru/kafka-protocol';
import {
  decodeRecord,
  encodeRecord,
  type GroupRecord,
} from '../../../services/broker/src/groups/records/group-record.ts';
import { shareRecords } from '../../../services/broker/src/groups/share/testing/sample-records.ts';
import { assertSame } from '../assert-same.ts';
import { decoded, type FuzzTarget } from '../target.ts';

const member = {
  memberId: 'm-1',
  instanceId: null,
  clientId: 'c',
  clientHost: '/10.0.0.1',
  rebalanceTimeoutMs: 60_000,
  sessionTimeoutMs: 45_000,
  subscription: Buffer.from('s'),
  assignment: Buffer.from('a'),
};
const records: readonly GroupRecord[] = [
  ...shareRecords,
  {
    kind: 'offset',
    group: 'g',
    topic: 't',
    partition: 3,
    value: { offset: 7, leaderEpoch: 2, metadata: 'm', commitTimestampMs: 1_000 },
  },
  {
    kind: 'group',
    group: 'g',
    value: {
      protocolType: 'consumer',
      generation: 3,
      protocol: 'range',
      leader: 'm-1',
      stateTimestampMs: 1_000,
      members: [member],
    },
  },
];

/** Records of `__consumer_offsets`. The first byte is the length of the key. */
export const target: FuzzTarget = {
  seeds: records.map((record) => {
    const { key, value } = encodeRecord(record);
    return Buffer.concat([Buffer.from([key.length]), key, value ?? Buffer.alloc(0)]);
  }),
  check: (input) => {
    const valueAt = 1 + (input[0] ?? 0);
    const value = valueAt >= input.length ? null : input.subarray(valueAt);
    const record = decoded(() => decodeRecord(input.subarray(1, valueAt), value), ProtocolError);
    if (record === undefined) return false;
    const again = encodeRecord(record);
    assertSame(decodeRecord(again.key, again.value), record);
    return true;
  },
};
