import { expect, test } from 'vitest';
import { ProducerState } from '../../log/producers/producer-state.ts';
import type { Partition } from '../../replication/partition.ts';
import { type TransactionalAppend, TransactionStarts } from './transaction-starts.ts';

test.each([
  [false, ['appended']],
  [true, []],
])(
  'the right to write is checked again after the coordinator has answered: removed %s',
  async (isRemoved, expected) => {
    const events: string[] = [];
    const guard = Symbol('verification');
    const log = { producers: new ProducerState() };
    const partition = { topic: 't', topicId: '', index: 0, log, prepareVerification: () => guard };
    const starts = new TransactionStarts({ join: async () => undefined });
    const waiting = {
      records: new Uint8Array(61),
      transaction: { transactionalId: 'a', isRegistered: false },
      isForbidden: () => isRemoved,
      appendTo: () => events.push('appended'),
    };
    expect(starts.mustWait(partition as unknown as Partition, waiting as unknown as TransactionalAppend)).toBe(true);
    await new Promise(setImmediate);
    expect(events).toEqual(expected);
  },
);
