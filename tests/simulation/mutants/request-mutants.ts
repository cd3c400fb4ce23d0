import type { Mutant } from './mutant.ts';

const requests = 'services/broker/src/requests/';
const listeners = 'services/broker/src/listeners/';

const tests = {
  cluster: 'tests/simulation/requests/request-limits.test.ts',
  fronts: `${listeners}limits/client-limits.test.ts`,
  checks: `${requests}produce/validation-queue.test.ts`,
  checker: `${requests}produce/batch-checker.test.ts`,
  budget: 'packages/record/src/decode-budget.test.ts',
  polls: 'services/client/src/consumer/fetched-data.test.ts',
};

const guard = 'row 75';

/** Limits for expensive requests that are left out. */
export const requestMutants: readonly Mutant[] = [
  {
    name: 'decode-a-request-without-a-budget',
    file: `${requests}produce/batch-checker.ts`,
    line: 'if (budget.isSpent) return requestTooLarge(budget);',
    wrong: '',
    guard,
    test: tests.checker,
  },
  {
    name: 'decode-on-a-thread-without-a-budget',
    file: `${requests}produce/batch-checker.ts`,
    line: 'if (budget.isSpent) return;',
    wrong: '',
    guard,
    test: tests.checker,
  },
  {
    name: 'decode-any-number-of-records',
    file: 'packages/record/src/decode-budget.ts',
    line: "if (bytes > roomBytes) throw new RecordError('too-large', 'the batch has too many records and headers');",
    wrong: '',
    guard,
    test: tests.budget,
  },
  {
    name: 'check-all-records-in-one-turn',
    file: `${requests}produce/validation-queue.ts`,
    line: "if (this.#scheduler.isSpent) return 'next-turn';",
    wrong: '',
    guard,
    test: tests.checks,
  },
  {
    name: 'overtake-a-waiting-check',
    file: `${requests}produce/validation-queue.ts`,
    line: 'if (earlier !== undefined) earlier.push(check);',
    wrong: 'if (false) {}',
    guard,
    test: tests.checks,
  },
  {
    name: 'search-a-timestamp-without-a-budget',
    file: 'services/broker/src/log/segment/segment-reader.ts',
    line: 'if (budget.isSpent) return headerMatch(batch, timestampMs, fromOffset);',
    wrong: '',
    guard,
    test: tests.cluster,
  },
  {
    name: 'poll-beyond-the-budget',
    file: 'services/client/src/consumer/fetched-data.ts',
    line: "if (this.#reader === undefined && budget?.isSpent && this.remainingBytes > 0) return 'more';",
    wrong: '',
    guard,
    test: tests.polls,
  },
  {
    name: 'create-any-number-of-partitions',
    file: `${requests}admin/creation-limits.ts`,
    line: 'if (total <= limits.partitionsMax) return undefined;',
    wrong: 'return undefined;',
    guard,
    test: tests.cluster,
  },
  {
    name: 'accept-any-number-of-entries',
    file: `${listeners}limits/client-limits.ts`,
    line: 'if (count <= entriesMax || count <= 2 * clusterEntries()) return undefined;',
    wrong: 'return undefined;',
    guard,
    test: tests.cluster,
  },
  {
    name: 'respond-to-every-repeat',
    file: `${requests}limits/request-lists.ts`,
    line: 'if (!hasEntries(entry)) return ++named.count <= repeatsMax;',
    wrong: 'if (!hasEntries(entry)) return true;',
    guard,
    test: tests.cluster,
  },
  {
    name: 'serve-all-requests-in-one-turn',
    file: 'packages/runtime/src/scheduling/turn-scheduler.ts',
    line: 'if (this.#spentMs >= this.#turnMs) return true;',
    wrong: 'if (this.#spentMs >= 0) return false;',
    guard,
    test: tests.fronts,
  },
  {
    name: 'let-heartbeats-wait-for-a-turn',
    file: `${listeners}limits/client-limits.ts`,
    line: "return api.endsWith('Heartbeat');",
    wrong: 'return false;',
    guard,
    test: tests.fronts,
  },
  {
    name: 'serve-a-client-that-does-not-read',
    file: `${requests}limits/response-memory.ts`,
    line: 'return this.#measure(reader, nowMs) >= smallBytes && this.#isShort;',
    wrong: 'return false;',
    guard,
    test: tests.cluster,
  },
  {
    name: 'fetch-beyond-the-memory-for-responses',
    file: `${requests}limits/response-memory.ts`,
    line: 'if (this.isBehind(reader) || this.#isFull) return 0;',
    wrong: 'if (this.isBehind(reader)) return 0;',
    guard,
    test: tests.cluster,
  },
  {
    name: 'keep-a-client-that-does-not-read',
    file: `${requests}limits/response-memory.ts`,
    line: 'const isStalled = bytes > 0 && nowMs - sinceMs >= this.#patienceMs(bytes);',
    wrong: 'const isStalled = false;',
    guard,
    test: tests.cluster,
  },
];
