import type { Mutant } from './mutant.ts';

const producer = 'services/client/src/producer/';
const test = `${producer}taking-records.test.ts`;

/** Wrong rules with which a producer does not store what a call was given. */
export const producerMutants: readonly Mutant[] = [
  {
    name: 'keep-the-bytes-of-a-waiting-record',
    file: `${producer}waiting-send.ts`,
    line: 'if (!this.#lastLargeValue?.equals(value)) this.#lastLargeValue = Buffer.from(value);',
    wrong: 'if (!this.#lastLargeValue?.equals(value)) this.#lastLargeValue = value as Buffer;',
    guard: 'row 120',
    test,
  },
  {
    name: 'read-an-array-like-an-iterator',
    file: `${producer}send-many.ts`,
    line: 'if (Array.isArray(records) || records instanceof Set) sends.sendAll([...records]);',
    wrong: 'if (false) sends.sendAll([...records]);',
    guard: 'row 120',
    test,
  },
  {
    name: 'time-out-an-advancing-list',
    file: `${producer}send-queues.ts`,
    line: 'if (send.call.isList) sends.advancedMs = this.#cluster.nowMs();',
    wrong: '',
    guard: 'row 120',
    test,
  },
  {
    name: 'give-all-memory-to-one-topic',
    file: `${producer}send-queues.ts`,
    line: 'while (hasMemory && this.#starved.size === 1 && this.#starved.has(sends)) hasMemory = this.#advanceFirst(sends);',
    wrong: 'while (hasMemory && this.#starved.has(sends)) hasMemory = this.#advanceFirst(sends);',
    guard: 'row 120',
    test,
  },
  {
    name: 'fail-a-queue-with-its-partitioner',
    file: `${producer}send-queues.ts`,
    line: 'if (send.isWaiting) this.#notify(sends.take()?.callback, asSendError(error, send.topic));',
    wrong: 'if (send.isWaiting) this.#fail(sends, asSendError(error, send.topic));',
    guard: 'row 120',
    test,
  },
  {
    name: 'let-a-callback-end-its-batch',
    file: 'services/client/src/callbacks.ts',
    line: 'onError(thrown, error);',
    wrong: 'throw thrown;',
    guard: 'row 120',
    test,
  },
  {
    name: 'swallow-a-wrapped-error',
    file: 'services/client/src/callbacks.ts',
    line: 'if (received !== null && received !== undefined) {',
    wrong: 'if (received !== null && err === received) {',
    guard: 'row 120',
    test: 'services/client/src/callbacks.test.ts',
  },
  {
    name: 'send-a-rejected-write',
    file: `${producer}held-sends.ts`,
    line: 'while (this.#sends.first?.signal.aborted) this.#sends.shift();',
    wrong: '',
    guard: 'row 120',
    test: `${producer}record-stream.test.ts`,
  },
  {
    name: 'ignore-the-entries-of-a-map',
    file: `${producer}record-encoder.ts`,
    line: 'const entries = Symbol.iterator in headers ? [...headers] : Object.entries(headers);',
    wrong: 'const entries = false ? [...headers] : Object.entries(headers);',
    guard: 'row 120',
    test,
  },
  {
    name: 'report-an-aborted-transaction-as-committed',
    file: `${producer}transactions/run-transaction.ts`,
    line: 'if (transaction.isActive() || !transaction.isEndRequested) await transaction.commit();',
    wrong: 'if (transaction.isActive()) await transaction.commit();',
    guard: 'row 120',
    test,
  },
  {
    name: 'reuse-the-offsets-of-an-expired-batch',
    file: 'services/client/src/producer/producer-batch.ts',
    line: 'return this.#recordsCount;',
    wrong: 'return this.isSettled ? 0 : this.#recordsCount;',
    guard: 'C2',
    test: 'services/client/src/producer/expired-batches.test.ts',
  },
];
