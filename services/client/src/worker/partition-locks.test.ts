import { errorCodes } from '@naru/kafka-protocol';
import { ackTypes } from '@naru/rpc';
import { expect, test } from 'vitest';
import { errorFromCode } from '../errors-from-wire.ts';
import type { Job } from './job.ts';
import { PartitionLocks } from './partition-locks.ts';

const notHeld = errorFromCode(errorCodes.INVALID_RECORD_STATE, '');

function setUp() {
  const ended: string[] = [];
  const onEnded = (job: Job, outcome: string): void => void ended.push(`${job.offset} ${outcome}`);
  const locks = new PartitionLocks({ topic: 't', topicId: 'id', partition: 0 }, { wake: () => {}, onEnded });
  return { ended, locks, add: (offset: bigint) => locks.add({ record: { offset } } as Job, 0) };
}

test('one lost lock does not fail the other acknowledgements of its request', () => {
  const { ended, locks, add } = setUp();
  for (const offset of [2n, 0n, 1n]) add(offset).acknowledge(ackTypes.accept);
  for (let next = locks.take(); next !== undefined; next = locks.take()) {
    next.onResult(next.ranges.some((one) => one.firstOffset <= 1 && one.lastOffset >= 1) ? notHeld : undefined, 0);
  }
  expect(ended).toEqual(['0 accepted', '1 unconfirmed', '2 accepted']);
});

test('the result of an earlier delivery is not applied to a later one', () => {
  const { ended, locks, add } = setUp();
  const [earlier] = [add(0n), add(0n)];
  earlier.acknowledge(ackTypes.accept);
  expect([locks.take(), ended]).toEqual([undefined, ['0 unconfirmed']]);
});

test('an acknowledged job can neither start nor be acknowledged again', () => {
  const job = setUp().add(0n);
  job.acknowledge(ackTypes.return);
  expect(() => job.start()).toThrow(/cannot go from acknowledged to running/);
  expect(() => job.acknowledge(ackTypes.accept)).toThrow(/one final acknowledgement/);
});

test('a retry may arrive before the confirmation of its release', () => {
  const { ended, locks, add } = setUp();
  add(0n).acknowledge(ackTypes.release);
  const release = locks.take();
  add(0n);
  release?.onResult(undefined, 0);
  expect([locks.isEmpty, ended]).toEqual([false, ['0 released']]);
});

test('a late acceptance ends the delivery that has followed the expiry of its lock', () => {
  const { locks, add } = setUp();
  add(0n).acknowledge(ackTypes.accept);
  const acceptance = locks.take();
  const later = add(0n);
  acceptance?.onResult(undefined, 0);
  expect(later.isEnded).toBe(true);
});
