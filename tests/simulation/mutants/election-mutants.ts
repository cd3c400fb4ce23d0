import type { Mutant } from './mutant.ts';

const broker = 'services/broker/src/';
const test = 'tests/simulation/replication/restarted-replicas.test.ts';
const bestLog = 'tests/simulation/replication/best-log.test.ts';
const olderCopy = 'tests/simulation/storage/older-copy.test.ts';

/** The two defences against a replica whose log is shorter or older without a trace. */
export const electionMutants: readonly Mutant[] = [
  {
    name: 'elect-the-first-returned-member',
    file: `${broker}controller/core/log-comparison.ts`,
    line: 'const neededCount = Math.min(Math.max(2, compared.minIsr), returned.length + absent.length);',
    wrong: 'const neededCount = 1;',
    guard: 'row 66: R1',
    test,
    coveredBy: { mutant: 'truncate-on-the-word-of-any-leader', test: olderCopy },
  },
  {
    name: 'elect-without-comparing-logs',
    file: `${broker}controller/core/log-comparison.ts`,
    line: 'const order = best[0] === undefined ? 1 : compare(each, best[0]);',
    wrong: 'const order = 0;',
    guard: 'row 66: R1',
    test,
    coveredBy: { mutant: 'truncate-on-the-word-of-any-leader', test: olderCopy },
  },
  {
    name: 'elect-a-log-with-a-corrupt-epoch',
    file: `${broker}controller/core/log-comparison.ts`,
    line: 'return { corrupt: idsOf(ahead), witnesses };',
    wrong: 'return onlyDamaged;',
    guard: 'row 66',
    test: 'tests/simulation/storage/corrupt-epochs.test.ts',
  },
  {
    name: 'ignore-the-witnesses-of-a-future-epoch',
    file: `${broker}controller/core/log-comparison.ts`,
    line: 'witnesses.push(id);',
    wrong: '',
    guard: 'row 66',
    test: 'tests/simulation/storage/corrupt-epochs.test.ts',
  },
  {
    name: 'elect-any-live-replica-uncleanly',
    file: `${broker}controller/core/unclean-election.ts`,
    line: 'return logs.filter((log) => bestFirst(log, logs[0] as LiveLog) === 0);',
    wrong: 'return all;',
    guard: 'row 22',
    test: bestLog,
  },
  {
    name: 'elect-uncleanly-by-outdated-log-ends',
    file: `${broker}controller/core/leader-election.ts`,
    line: 'if (view.isUncleanRequested) return false;',
    wrong: 'return false;',
    guard: 'row 22',
    test: bestLog,
  },
  {
    name: 'truncate-on-the-word-of-any-leader',
    file: `${broker}replication/core/truncation-rule.ts`,
    line: "if (mayBeCommitted) return election.mayRefuse && !isSuperseded ? 'refuse' : 'quarantine';",
    wrong: "if (mayBeCommitted && isSuperseded) return 'quarantine';",
    guard: 'row 67: R8',
    test,
    coveredBy: { mutant: 'elect-the-first-returned-member', test: olderCopy },
  },
  {
    name: 'confirm-a-leader-by-a-replica-that-was-behind',
    file: `${broker}replication/core/leader-state.ts`,
    line: 'if (this.#awaitsEligibleFollower) return [];',
    wrong: '',
    guard: 'row 67: R8',
    test: `${broker}replication/core/partition-state-machine.test.ts`,
  },
  {
    name: 'create-a-partition-without-eligible-replicas',
    file: `${broker}controller/core/leader-election.ts`,
    line: 'const elr = isr.length < candidate.minIsr ? absent : [];',
    wrong: 'const elr = [];',
    guard: 'row 66: liveness',
    test: 'tests/simulation/controller/offline-brokers.test.ts',
  },
  {
    name: 'forget-a-replica-in-an-offline-directory',
    file: `${broker}controller/core/leader-election.ts`,
    line: "return status === 'intact' || (status === 'offline' && !isUnconfirmed);",
    wrong: "return status === 'intact';",
    guard: 'row 8: liveness',
    test: 'tests/simulation/storage/data-directories.test.ts',
  },
  {
    name: 'wait-for-a-replica-in-an-offline-directory',
    file: `${broker}controller/core/leader-election.ts`,
    line: "return status === 'intact' || (status === 'offline' && !isUnconfirmed);",
    wrong: "return status === 'intact' || status === 'offline';",
    guard: 'row 8: liveness',
    test: 'tests/simulation/storage/data-directories.test.ts',
  },
  {
    name: 'rejoin-before-the-backlog',
    file: `${broker}replication/core/follower-progress.ts`,
    line: 'this.#backlog = { endOffset: leaderEndOffset, stallMs: lagTimeMaxMs };',
    wrong: '',
    guard: 'liveness',
    test: 'tests/simulation/replication/slow-follower.test.ts',
  },
  {
    name: 'delete-records-after-an-unclean-election',
    file: `${broker}replication/core/truncation-rule.ts`,
    line: "if (election.uncleanEpoch > lastEpoch) return 'quarantine';",
    wrong: "if (election.uncleanEpoch > lastEpoch) return 'truncate';",
    guard: 'row 67: R8',
    test,
  },
];
