import fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  decodeAssignmentInfo,
  decodeSubscriptionInfo,
  emptyAssignmentInfo,
  encodeAssignmentInfo,
  encodeSubscriptionInfo,
} from './user-data.ts';
import { UserDataError } from './user-data-bytes.ts';

// Written by `SubscriptionInfo.encode` and `AssignmentInfo.encode` of Kafka 4.3.0.
const javaSubscription = Buffer.from(
  'AAAACwAAAAsAAAAAAAAAAQAAAAAAAAACAAAABGE6ODAAAAACAAAAAAAAAAH//////////v//AAAAAgAAAAMAAAABKgXyAP//BwAAAAQAAAAA',
  'base64',
);
const javaAssignment = Buffer.from(
  'AAAACwAAAAsAAAABAAAAAAAAAAEAAAAAAAAAAQAAAAIAAAADAAAAAAAAAAEAAWIAAAADAAAAAgAAAAAAAWIAAAABAAJpbgAAAAEA' +
    'AWEAAABQAAAAAQAAAAEAAAABAAAAAQABYQAAAFAAAAABAAAAAAAAAAMAAAABf/////////8=',
  'base64',
);

test("a subscription begins with Java's bytes", () => {
  const info = {
    processId: '00000000000000010000000000000002',
    endpoint: 'a:80',
    offsetSums: new Map(Object.entries({ '0_1': -2, '2_3': 5_000_000_000 })),
    uniqueField: 7,
    errorCode: 4,
    standby: [],
    incoming: [],
  };
  expect(decodeSubscriptionInfo(javaSubscription)).toEqual(info);
  expect(encodeSubscriptionInfo(info).subarray(0, javaSubscription.length)).toEqual(javaSubscription);
});

test("an assignment has Java's layout", () => {
  const partitions = [{ topic: 'b', partition: 3 }];
  const info = {
    ...emptyAssignmentInfo,
    active: ['0_1'],
    standby: new Map([['2_3', partitions]]),
    activeByHost: [{ host: 'a', port: 80, partitions: [{ topic: 'in', partition: 1 }] }],
    standbyByHost: [{ host: 'a', port: 80, partitions }],
    errorCode: 1,
  };
  expect(decodeAssignmentInfo(javaAssignment)).toEqual(info);
  // Java lists the topics in the order of their hashes.
  const ours = encodeAssignmentInfo(info).subarray(0, javaAssignment.length);
  expect(decodeAssignmentInfo(ours)).toEqual(info);
});

const id = fc.tuple(fc.nat(), fc.nat()).map((parts) => parts.join('_'));
const text = fc.string({ unit: 'binary' });
const byId = <T>(value: fc.Arbitrary<T>) => fc.array(fc.tuple(id, value), { maxLength: 3 }).map((all) => new Map(all));

test('every subscription is read as it was written', () => {
  const infos = fc.record({
    processId: fc.uuid().map((uuid) => uuid.replaceAll('-', '')),
    endpoint: text,
    offsetSums: byId(fc.maxSafeInteger()),
    uniqueField: fc.nat(127),
    errorCode: fc.nat(4),
    standby: fc.array(id),
    incoming: fc.array(id),
    merges: fc.constantFrom(true, undefined),
  });
  fc.assert(
    fc.property(infos, (info) => void expect(decodeSubscriptionInfo(encodeSubscriptionInfo(info))).toEqual(info)),
  );
});

test('every assignment is read as it was written', () => {
  const partitions = fc.array(fc.record({ topic: text, partition: fc.nat() }), { maxLength: 3 });
  const hosts = fc.array(fc.record({ host: text, port: fc.nat(65_535), partitions }), { maxLength: 3 });
  const infos = fc.record({
    active: fc.array(id),
    standby: byId(partitions),
    activeByHost: hosts,
    standbyByHost: hosts,
    errorCode: fc.nat(4),
    nextRebalanceMs: fc.maxSafeNat(),
    incoming: fc.array(id),
    merges: fc.constantFrom(true, undefined),
    errorMessage: text,
  });
  fc.assert(fc.property(infos, (info) => void expect(decodeAssignmentInfo(encodeAssignmentInfo(info))).toEqual(info)));
});

test('data that is truncated, too long or of another version is rejected', () => {
  for (const end of javaSubscription.keys())
    expect(() => decodeSubscriptionInfo(javaSubscription.subarray(0, end))).toThrow(UserDataError);
  for (const end of javaAssignment.keys())
    expect(() => decodeAssignmentInfo(javaAssignment.subarray(0, end))).toThrow(UserDataError);
  expect(() => decodeAssignmentInfo(Buffer.from('0000000b0000000b7fffffff', 'hex'))).toThrow('more than 1000000');
  expect(() => decodeSubscriptionInfo(Buffer.from('0000000c0000000c', 'hex'))).toThrow('version 12');
});
