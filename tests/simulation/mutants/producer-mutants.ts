import type { Mutant } from './mutant.ts';

const producer = 'services/client/src/producer/';
const test = `${producer}taking-records.test.ts`;

/** Wrong rules with which a producer does not store what a call was given. */
export const producerMutants: readonly Mutant[] = [
  {
    name: 'keep-the-bytes-of-a-waiting-record',
    file: `${producer}waiting-send.ts`,
    line: 'this.#lastLargeValue = Buffer.from(value);',
    wrong: 'this.#lastLargeValue = value as Buffer;',
    guard: 'send',
    test,
  },
  {
    name: 'read-an-array-like-an-iterator',
    file: `${producer}send-many.ts`,
    line: 'Array.isArray(records) || records instanceof Set',
    wrong: 'false',
    guard: 'send',
    test,
  },
  {
    name: 'time-out-an-advancing-list',
    file: `${producer}send-queues.ts`,
    line: 'if (send.call.isList) sends.advancedMs = this.#cluster.nowMs();',
    wrong: '',
    guard: 'send',
    test,
  },
  {
    name: 'give-all-memory-to-one-topic',
    file: `${producer}send-queues.ts`,
    line: 'this.#starved.size === 1 && ',
    wrong: '',
    guard: 'send',
    test,
  },
  {
    name: 'fail-a-queue-with-its-partitioner',
    file: `${producer}send-queues.ts`,
    line: 'this.#notify(sends.take()?.callback, asSendError(error, send.topic));',
    wrong: 'this.#fail(sends, asSendError(error, send.topic));',
    guard: 'send',
    test,
  },
  {
    name: 'let-a-callback-end-its-batch',
    file: `${producer}send-callback.ts`,
    line: 'onError(thrown);',
    wrong: 'throw thrown;',
    guard: 'send',
    test,
  },
  {
    name: 'ignore-the-entries-of-a-map',
    file: `${producer}record-encoder.ts`,
    line: 'Symbol.iterator in headers',
    wrong: 'false',
    guard: 'send',
    test,
  },
];
