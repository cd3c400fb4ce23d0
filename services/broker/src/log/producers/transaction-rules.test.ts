import { describe, expect, test } from 'vitest';
import { marker, transactionalBatch } from '../testing/transactional-log.ts';
import { type MarkerRequest, ProducerState } from './producer-state.ts';

const day = 86_400_000;
const verified = { kind: 'new' };
const refused = { kind: 'invalid-transaction-state' };

/** A partition reduced to its producer state. Every batch gets the next offset. */
class Partition {
  readonly state = new ProducerState();
  endOffset = 0;

  /** Appends as a leader does. If verification is required, the coordinator confirms. */
  send(fields: Partial<Parameters<typeof transactionalBatch>[0]> = {}): unknown {
    const records = transactionalBatch({ producerId: 7, ...fields });
    const verdict = this.state.check(records, this.state.prepareVerification(records, 0));
    if (verdict.kind === 'new') this.append(records);
    return verdict;
  }

  append(records: Uint8Array): ReturnType<ProducerState['appended']> {
    Buffer.from(records.buffer, records.byteOffset).writeBigInt64BE(BigInt(this.endOffset++), 0);
    return this.state.appended(records, 0);
  }

  end(outcome: 'commit' | 'abort', producerEpoch = 0): ReturnType<ProducerState['appended']> {
    return this.append(marker(7, outcome, { producerEpoch }));
  }
}

function request(fields: Partial<MarkerRequest> = {}): MarkerRequest {
  return { producerId: 7, producerEpoch: 0, outcome: 'abort', coordinatorEpoch: 0, ...fields };
}

describe('KIP-890: the first batch of a transaction needs the word of its coordinator', () => {
  test('without a guard it is rejected; later batches need none', () => {
    const partition = new Partition();
    const first = transactionalBatch({ producerId: 7 });
    expect(partition.state.check(first)).toEqual(refused);
    const guard = partition.state.prepareVerification(first, 0);
    expect(guard).toBeDefined();
    expect(partition.state.check(first, guard)).toEqual(verified);
    partition.append(first);
    const second = transactionalBatch({ producerId: 7, sequence: 1 });
    expect(partition.state.prepareVerification(second, 0)).toBeUndefined();
    expect(partition.state.check(second)).toEqual(verified);
  });

  test('a delayed verification admits no batch into the next transaction', () => {
    const partition = new Partition();
    const late = transactionalBatch({ producerId: 7 });
    const guard = partition.state.prepareVerification(late, 0);
    partition.end('abort');
    expect(partition.state.check(late, guard)).toEqual(refused);
    const next = partition.state.prepareVerification(late, 0);
    expect(next).not.toBe(guard);
    expect(partition.state.check(late, guard)).toEqual(refused);
    expect(partition.state.check(late, next)).toEqual(verified);
  });

  test('a new leader epoch invalidates all guards', () => {
    const partition = new Partition();
    const first = transactionalBatch({ producerId: 7 });
    const guard = partition.state.prepareVerification(first, 0);
    partition.state.forgetVerifications();
    expect(partition.state.check(first, guard)).toEqual(refused);
  });

  test('a transaction of an earlier epoch does not count as the open transaction', () => {
    const partition = new Partition();
    partition.send();
    const next = transactionalBatch({ producerId: 7, epoch: 1 });
    const guard = partition.state.prepareVerification(next, 0);
    expect(guard).toBeDefined();
    expect(partition.state.check(next, guard), 'its marker must come first').toEqual(refused);
    partition.end('abort', 1);
    expect(partition.send({ epoch: 1 })).toEqual(verified);
  });

  test('the marker of the previous transaction does not invalidate the guard of the next epoch', () => {
    const partition = new Partition();
    partition.send();
    const next = transactionalBatch({ producerId: 7, epoch: 1 });
    const guard = partition.state.prepareVerification(next, 0);
    partition.end('commit', 1);
    expect(partition.state.prepareVerification(next, 0)).toBe(guard);
    expect(partition.state.check(next, guard)).toEqual(verified);
    partition.end('abort', 2);
    expect(partition.state.check(next, guard)).toEqual({ kind: 'invalid-producer-epoch' });
  });

  test('a batch with a stale epoch is rejected for its epoch, not for the missing guard', () => {
    const partition = new Partition();
    partition.end('abort', 3);
    const stale = transactionalBatch({ producerId: 7, epoch: 2 });
    expect(partition.state.prepareVerification(stale, 0)).toBeUndefined();
    expect(partition.state.check(stale)).toEqual({ kind: 'invalid-producer-epoch' });
  });

  test('of two batches in verification, the second cannot overtake the first, although the producer is unknown', () => {
    const { state } = new Partition();
    const [first, second] = [4, 5].map((sequence) => transactionalBatch({ producerId: 7, sequence })) as [
      Buffer,
      Buffer,
    ];
    const guard = state.prepareVerification(second, 0);
    expect(state.prepareVerification(first, 0)).toBe(guard);
    state.acceptUnknown(second);
    expect(state.check(second, guard)).toEqual({ kind: 'out-of-order-sequence' });
  });

  test('a duplicate of an ended transaction is acknowledged without verification', () => {
    const partition = new Partition();
    partition.send();
    partition.end('commit');
    const again = transactionalBatch({ producerId: 7 });
    expect(partition.state.prepareVerification(again, 0)).toBeUndefined();
    expect(partition.state.check(again)).toMatchObject({ kind: 'duplicate', baseOffsets: [0] });
  });
});

describe('markers', () => {
  test('a batch outside of the open transaction is rejected until the marker', () => {
    const partition = new Partition();
    partition.send();
    expect(partition.send({ sequence: 1, isTransactional: false })).toEqual(refused);
    expect(partition.send({ producerId: 8, isTransactional: false })).toEqual(verified);
    partition.end('commit');
    expect(partition.send({ sequence: 1, isTransactional: false })).toEqual(verified);
  });

  test('an older coordinator is fenced; an older producer epoch is rejected', () => {
    const partition = new Partition();
    partition.append(marker(7, 'commit', { producerEpoch: 4, coordinatorEpoch: 9 }));
    const verdictOf = (fields: Partial<MarkerRequest>): string => partition.state.checkMarker(request(fields));
    expect(verdictOf({ producerEpoch: 4, coordinatorEpoch: 8 })).toBe('coordinator-fenced');
    expect(verdictOf({ producerEpoch: 3, coordinatorEpoch: 9 })).toBe('invalid-producer-epoch');
    expect(verdictOf({ producerEpoch: 4, coordinatorEpoch: 9 }), 'repeated').toBe('written');
    expect(verdictOf({ producerId: 8 })).toBe('written');
  });

  test('a marker that raises the epoch can be repeated, but does not end the next transaction', () => {
    const partition = new Partition();
    partition.send();
    const end = request({ producerEpoch: 1, raisesEpoch: true });
    expect(partition.state.checkMarker(end)).toBe('written');
    partition.end('abort', 1);
    expect(partition.state.checkMarker(end)).toBe('written');
    partition.send({ epoch: 1 });
    expect(partition.state.checkMarker(end)).toBe('invalid-producer-epoch');
  });

  test('a marker without a transaction changes nothing but epochs', () => {
    const partition = new Partition();
    partition.send();
    expect(partition.end('abort')).toEqual([{ producerId: 7, firstOffset: 0, markerOffset: 1, lastStableOffset: 2 }]);
    expect(partition.end('abort')).toEqual([]);
    expect(partition.end('abort', 2)).toEqual([]);
    expect(partition.send({ epoch: 1 })).toEqual({ kind: 'invalid-producer-epoch' });
    expect(partition.send({ epoch: 2, sequence: 1 })).toEqual({ kind: 'out-of-order-sequence' });
    expect(partition.send({ epoch: 2 })).toEqual(verified);
  });

  test('the last stable offset waits for the marker to be replicated', () => {
    const partition = new Partition();
    const { transactions } = partition.state;
    partition.send({ producerId: 1 });
    partition.send({ producerId: 2 });
    partition.append(marker(1, 'commit'));
    partition.append(marker(2, 'abort'));
    expect([1, 2, 3, 4].map((highWatermark) => transactions.lastStableOffset(highWatermark))).toEqual([0, 0, 1, 4]);
  });

  test('KAFKA-9144: an open transaction does not expire, and a marker counts as a sign of life', () => {
    const partition = new Partition();
    partition.send();
    Array.from(partition.state.expire(day * 2, day));
    partition.state.appended(marker(7, 'abort', { coordinatorEpoch: 5 }), day * 2);
    Array.from(partition.state.expire(day * 2, day));
    expect([...partition.state.entries()]).toMatchObject([{ coordinatorEpoch: 5, runs: [{ baseOffset: 0 }] }]);
  });
});
