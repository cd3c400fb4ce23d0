import type { Mutant } from './mutant.ts';

const sdk = 'services/client/src/';

/** Wrong rules with which a consumer loses records or holds up its process. */
export const consumerMutants: readonly Mutant[] = [
  {
    name: 'commit-open-records',
    file: `${sdk}consumer/partition-progress.ts`,
    line: 'for (const open of this.open) if (open.offset < first.offset) first = open;',
    wrong: '',
    guard: 'row 117',
    test: `${sdk}consumer/loops.test.ts`,
  },
  {
    name: 'skip-an-unfinished-record',
    file: `${sdk}consumer/partition-state.ts`,
    line: 'else this.seek(Number(offset), leaderEpoch);',
    wrong: '',
    guard: 'row 117',
    test: `${sdk}consumer/loops.test.ts`,
  },
  {
    name: 'forget-waiting-records',
    file: `${sdk}consumer/held-records.ts`,
    line: 'state.putBack();',
    wrong: 'open.removeWaiting();',
    guard: 'row 117',
    test: `${sdk}consumer/loops.test.ts`,
  },
  {
    name: 'retry-a-changed-record',
    file: `${sdk}consumer/record-runner.ts`,
    line: 'record = await restore();',
    wrong: '',
    guard: 'row 117',
    test: `${sdk}consumer/handler-runs.test.ts`,
  },
  {
    name: 'never-yield-to-timers',
    file: `${sdk}rules/event-loop-share.ts`,
    line: 'if (askedMs < this.#untilMs) return undefined;',
    wrong: 'if (askedMs) return undefined;',
    guard: 'row 118',
    test: `${sdk}rules/event-loop-share.test.ts`,
  },
  {
    name: 'close-everything-at-once',
    file: `${sdk}closing.ts`,
    line: 'if (timeoutMs !== 0) await Promise.allSettled(results);',
    wrong: '',
    guard: 'row 119',
    test: `${sdk}closing.test.ts`,
  },
  {
    name: 'write-dead-letters-in-a-shutdown',
    file: `${sdk}consumer/record-runner.ts`,
    line: 'if (this.#stop.signal.aborted || this.#parts.gate.isClosing) {',
    wrong: 'if (false) {',
    guard: 'row 119',
    test: `${sdk}closing.test.ts`,
  },
  {
    name: 'commit-an-aborted-handler',
    file: `${sdk}consumer/record-runner.ts`,
    line: 'if ((await this.#handle(open, work)) && !work.lost.signal.aborted) open.finish();',
    wrong: 'if (await this.#handle(open, work)) open.finish();',
    guard: 'row 119',
    test: `${sdk}closing.test.ts`,
  },
  {
    name: 'complete-a-join-after-a-removal',
    file: 'services/client/src/consumer/groups/classic-membership.ts',
    line: 'if (options.signal.aborted) throw options.signal.reason;',
    wrong: '',
    guard: 'G1',
    test: 'services/client/src/consumer/groups/classic-membership.test.ts',
  },
  {
    name: 'commit-from-before-a-loss',
    file: 'services/client/src/consumer/groups/offset-commits.ts',
    line: 'const isSame = current.memberId === original.memberId && current.life === original.life;',
    wrong: 'const isSame = current.memberId === original.memberId;',
    guard: 'G4',
    test: 'services/client/src/consumer/groups/consumer-group.test.ts',
  },
];
