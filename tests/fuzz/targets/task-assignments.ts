import { deepStrictEqual } from 'node:assert';
import {
  decodeAssignmentInfo,
  decodeSubscriptionInfo,
  emptyAssignmentInfo,
  encodeAssignmentInfo,
  encodeSubscriptionInfo,
} from '../../../services/streams/src/assignment/user-data.ts';
import { UserDataError } from '../../../services/streams/src/assignment/user-data-bytes.ts';
import { decoded, type FuzzTarget } from '../target.ts';

const partitions = [{ topic: 'orders', partition: 1 }];

/** The messages that the threads of a Streams application exchange with their group leader. */
export const target: FuzzTarget = {
  seeds: [
    encodeSubscriptionInfo({
      processId: 'ab'.repeat(16),
      endpoint: 'a:80',
      offsetSums: new Map([['0_1', 500]]),
      uniqueField: 1,
      errorCode: 0,
      standby: ['0_1'],
      incoming: ['0_1'],
    }),
    encodeAssignmentInfo({
      ...emptyAssignmentInfo,
      active: ['0_1'],
      standby: new Map([['1_1', partitions]]),
      activeByHost: [{ host: 'a', port: 80, partitions }],
      incoming: ['1_1'],
    }),
  ],
  check: (input) => {
    const sent = decoded(() => decodeSubscriptionInfo(input), UserDataError);
    if (sent !== undefined) deepStrictEqual(decodeSubscriptionInfo(encodeSubscriptionInfo(sent)), sent);
    const received = decoded(() => decodeAssignmentInfo(input), UserDataError);
    if (received !== undefined) deepStrictEqual(decodeAssignmentInfo(encodeAssignmentInfo(received)), received);
    return sent !== undefined || received !== undefined;
  },
};
