import type { Mutant } from './mutant.ts';

const broker = 'services/broker/src/';
const handover = `${broker}controller/core/handover.ts`;
const standing = `${broker}metadata/standing.ts`;
const monitor = `${broker}replication/impairment-monitor.ts`;

const guard = 'row 73';
const tests = {
  decision: `${broker}controller/core/handover.test.ts`,
  monitor: `${broker}replication/impairment-monitor.test.ts`,
  slow: `${broker}controller/core/slow-brokers.test.ts`,
  secondFaults: 'tests/simulation/service/second-faults.test.ts',
  cluster: 'tests/simulation/replication/handover.test.ts',
};

/** Wrong rules for brokers whose disk or links have failed. */
const monitorTest = `${broker}replication/slow-hosts/slow-host-monitor.test.ts`;

export const handoverMutants: readonly Mutant[] = [
  {
    name: 'keep-an-impaired-leader',
    file: handover,
    line: 'if (working >= Math.max(health.minIsr, 2)) return undefined;',
    wrong: 'if (working >= 0) return undefined;',
    guard,
    test: tests.decision,
  },
  {
    name: 'wait-for-an-impaired-follower',
    file: handover,
    line: 'return certain.length >= needed ? remaining : isr;',
    wrong: 'return isr;',
    guard,
    test: tests.decision,
  },
  {
    name: 'remove-impaired-followers-below-the-minimum',
    file: handover,
    line: 'const needed = Math.max(health.minIsr, Math.min(remaining.length, 2));',
    wrong: 'const needed = 1;',
    guard,
    test: tests.decision,
  },
  {
    name: 'hand-over-to-a-suspected-broker',
    file: handover,
    line: 'const certain = workingWith(health, brokerId, isReported).length;',
    wrong: 'const certain = workingWith(health, brokerId, isFailed).length;',
    guard,
    test: tests.decision,
  },
  {
    name: 'prefer-an-impaired-leader',
    file: standing,
    line: 'if (is.silent || cannotLead) rank = 4;',
    wrong: 'if (is.silent) rank = 4;',
    guard,
    test: tests.decision,
  },
  {
    name: 'admit-an-impaired-follower',
    file: standing,
    line: 'const isCutOff = cannotFollow(health?.impairmentsOf(brokerId), set.leader, isFailedOrRecovering);',
    wrong: 'const isCutOff = false;',
    guard,
    test: tests.cluster,
  },
  {
    name: 'forget-a-failed-link-without-a-probe',
    file: monitor,
    line: 'const isWatched = activity.has(brokerId) || link.fault.stage !== undefined;',
    wrong: 'const isWatched = activity.has(brokerId);',
    guard,
    test: tests.monitor,
  },
  {
    name: 'set-aside-one-of-two-copies',
    file: `${broker}metadata/set-aside.ts`,
    line: 'const copiesMin = Math.max(2, set.minIsr);',
    wrong: 'const copiesMin = set.minIsr;',
    guard: 'row 111',
    test: tests.slow,
  },
  {
    name: 'never-recall-a-slow-broker',
    file: `${broker}metadata/set-aside.ts`,
    line: "if (isRecalled && worst.stage !== 'silent') return undefined;",
    wrong: '',
    guard: 'row 111',
    test: tests.slow,
  },
  {
    name: 'commit-alone-beside-a-replica-that-is-set-aside',
    file: `${broker}replication/core/leader-state.ts`,
    line: 'if (isr.length > 1 || this.#aside === undefined) return [];',
    wrong: 'return [];',
    guard: 'row 111: R12',
    test: tests.secondFaults,
  },
  {
    name: 'forget-the-last-follower-during-a-recall',
    file: `${broker}replication/core/leader-state.ts`,
    line: 'if (isr.length >= this.minInSync && this.#secondCopies(isr, nowMs).length === 0) return [];',
    wrong: 'if (isr.length >= this.minInSync) return [];',
    guard: 'row 111: liveness',
    test: tests.secondFaults,
  },
  {
    name: 'take-a-long-commit-for-a-hung-disk',
    file: `${broker}replication/slow-hosts/judgements.ts`,
    line: 'const isHung = overdueMs > stallMsMax - tickMs || Math.max(slowMs, disk.syncAgeMs) >= stallMsMax + burstMs;',
    wrong: 'const isHung = true;',
    guard: 'row 111',
    test: 'tests/simulation/replication/bursts.test.ts',
  },
  {
    name: 'acknowledge-a-truncated-write',
    file: `${broker}replication/local-replica.ts`,
    line: "this.#acks.failAll('leadership-lost', ({ endOffset }) => logStartOffset < endOffset && endOffset <= logEndOffset);",
    wrong: '',
    guard: 'row 111: C1',
    test: 'tests/simulation/replication/writes-in-flight.test.ts',
  },
  {
    name: 'take-many-syncs-for-a-slow-disk',
    file: 'services/broker/src/replication/slow-hosts/judgements.ts',
    line: 'const isDiskLate = Math.max(callMs, waitedMs) > Math.max(peersMs, queueMs) && !isLoaded;',
    wrong: 'const isDiskLate = !isLoaded;',
    guard: 'row 111',
    test: monitorTest,
  },
  {
    name: 'blame-a-broker-for-its-work',
    file: `${broker}replication/slow-hosts/judgements.ts`,
    line: 'excusedMs: isBusy && workMs === undefined ? Infinity : peer.workMs,',
    wrong: 'excusedMs: isBusy && workMs === undefined ? Infinity : 0,',
    guard: 'row 111',
    test: monitorTest,
  },
  {
    name: 'excuse-every-busy-broker',
    file: `${broker}replication/slow-hosts/judgements.ts`,
    line: 'excusedMs: isBusy && workMs === undefined ? Infinity : peer.workMs,',
    wrong: 'excusedMs: isBusy ? Infinity : peer.workMs,',
    guard: 'row 111',
    test: monitorTest,
  },
  {
    name: 'take-a-cpu-limit-for-work',
    file: 'packages/service-process/src/processor-meter.ts',
    line: 'if (this.#last === undefined || this.#isThrottled) return 0;',
    wrong: 'if (this.#last === undefined) return 0;',
    guard: 'row 111',
    test: monitorTest,
  },
  {
    name: 'excuse-any-pause-with-earlier-work',
    file: 'packages/service-process/src/processor-meter.ts',
    line: 'const throttledPeriodsMax = 2;',
    wrong: 'const throttledPeriodsMax = Infinity;',
    guard: 'row 111',
    test: monitorTest,
  },
  {
    name: 'return-the-leaders-to-a-limited-broker',
    file: `${broker}replication/slow-hosts/relapse.ts`,
    line: 'return nowMs < keptUntilMs && this.#limitedShare > 1 / 2 && this.#load > load / 2;',
    wrong: 'return false;',
    guard: 'row 111',
    test: monitorTest,
  },
  {
    name: 'blame-one-of-several-lossy-links',
    file: `${broker}replication/slow-hosts/judgements.ts`,
    line: 'return peers.filter(({ lostAtMs }) => nowMs - lostAtMs < lossyMs).length === 1;',
    wrong: 'return true;',
    guard: 'row 111',
    test: monitorTest,
  },
  {
    name: 'send-a-load-around-the-cluster',
    file: `${broker}replication/slow-hosts/moving-load.ts`,
    line: 'if (isRelieved) this.#relieved = { report, atMs: nowMs };',
    wrong: '',
    guard: 'row 111',
    test: monitorTest,
  },
];
