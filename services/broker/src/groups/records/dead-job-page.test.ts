import { ProtocolError } from '@naru/kafka-protocol';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { type DeadJob, deadJobPage, decodeDeadJobs, encodeDeadJobs, summarizePages } from './dead-job-page.ts';

const anyJob = fc.record<DeadJob>({
  offset: fc.oneof(fc.nat(100), fc.maxSafeNat()),
  state: fc.constantFrom('dead', 'requeued'),
  cause: fc.constantFrom('rejected', 'exhausted'),
  hasLetter: fc.boolean(),
  deliveryCount: fc.nat(),
  diedAtSeconds: fc.integer(),
});

test('the bytes are those that the manual describes', () => {
  expect(decodeDeadJobs(Buffer.from('0e140a02' + '04010205', 'hex'))).toEqual([
    { offset: 7, diedAtSeconds: 10, deliveryCount: 5, state: 'dead', cause: 'exhausted', hasLetter: false },
    { offset: 9, diedAtSeconds: 9, deliveryCount: 1, state: 'requeued', cause: 'rejected', hasLetter: true },
  ]);
});

test('any jobs are stored exactly, and are counted from any offset', () => {
  const property = fc.property(fc.array(anyJob), fc.nat(100), (jobs, fromOffset) => {
    const page = deadJobPage(encodeDeadJobs(jobs));
    const dead = jobs
      .filter(({ state, offset }) => state === 'dead' && offset >= fromOffset)
      .map(({ offset }) => offset);
    expect(decodeDeadJobs(page.bytes)).toEqual(jobs.toSorted((a, b) => a.offset - b.offset));
    expect(summarizePages([page], 'dead', fromOffset)).toEqual({ count: dead.length, firstOffset: Math.min(...dead) });
  });
  fc.assert(property);
});

test.each([
  ['a truncated job', '0e140a'],
  ['a negative offset', '01140a00'],
  ['a negative delivery count', '0e140100'],
  ['an unknown flag', '0e140a08'],
  ['a page with 257 jobs', '02000200'.repeat(257)],
])('%s is rejected', (_, hex) => {
  expect(() => decodeDeadJobs(Buffer.from(hex, 'hex'))).toThrow(ProtocolError);
});
