import type { Mutant } from './mutant.ts';

const shares = 'services/broker/src/shares/';
const state = `${shares}core/share-state.ts`;
const deliveries = `${shares}core/deliveries.ts`;
const deadJobs = `${shares}core/dead-jobs.ts`;
const partition = `${shares}share-partition.ts`;
const progress = 'services/broker/src/groups/share/progress.ts';
const runner = 'services/client/src/worker/job-runner.ts';
const model = `${shares}core/share-state.property.test.ts`;
const races = 'tests/simulation/queues/races.test.ts';

/** These two runs were chosen for their parameters: both have transactions, compaction, poison and a reset. */
const brokerLetters = { seed: 2_000_000_105 };
const workerLetters = { seed: 2_000_000_340 };

/** Wrong rules of share groups. */
export const shareMutants: readonly Mutant[] = [
  {
    name: 'store-no-locked-ranges',
    file: `${shares}core/changed-slots.ts`,
    line: 'if (stored !== undefined) append(stored, range, offset, next - 1);',
    wrong: 'if (stored !== undefined && !range.lock) append(stored, range, offset, next - 1);',
    guard: 'row 83: Q1',
    known: brokerLetters,
  },
  {
    name: 'accept-a-failed-job',
    file: runner,
    line: 'if (failure === undefined) job.acknowledge(ackTypes.accept);',
    wrong: 'if (!failure?.isFinal) job.acknowledge(ackTypes.accept);',
    guard: 'Q1',
    known: brokerLetters,
  },
  {
    name: 'confirm-before-the-share-write',
    file: partition,
    line: 'else this.store.whenStored(state, done);',
    wrong: 'else done();',
    guard: 'Q2',
    known: brokerLetters,
  },
  {
    name: 'acknowledge-without-the-lock',
    file: state,
    line: 'if (range.lock?.holder !== holder || range.firstOffset > offset) return notAcquired;',
    wrong: 'if (range.lock === undefined || range.firstOffset > offset) return notAcquired;',
    guard: 'row 92: Q3',
    test: races,
  },
  {
    name: 'confirm-a-late-acknowledgement',
    file: state,
    line: 'if (offset <= ack.lastOffset) return notAcquired;',
    wrong: '',
    guard: 'Q3',
    test: races,
  },
  {
    name: 'confirm-a-renewal-without-effect',
    file: state,
    line: 'return { ...range, lock: { ...lock, untilMs: now.monotonicMs + rules.lockDurationMs } };',
    wrong: 'return range;',
    guard: 'Q3',
    known: brokerLetters,
  },
  {
    name: 'retry-before-the-due-time',
    file: state,
    line: 'while (delayed.firstTimeMs <= now.wallMs) {',
    wrong: 'while (delayed.firstTimeMs <= now.wallMs + 20) {',
    guard: 'Q4',
    known: brokerLetters,
  },
  {
    name: 'load-no-delivery-counts',
    file: `${shares}core/stored-ranges.ts`,
    line: 'return { firstOffset, lastOffset, deliveryCount, failureCount, outcome, dueMs };',
    wrong: 'return { firstOffset, lastOffset, deliveryCount: 0, failureCount, outcome, dueMs };',
    guard: 'row 93: Q4',
    known: brokerLetters,
  },
  {
    name: 'finish-before-the-letter-is-committed',
    file: `${shares}dead-letters/dead-letter-writer.ts`,
    line: 'found.partition.awaitReplication(appended.endOffset, { acknowledged });',
    wrong: "acknowledged('replicated');",
    guard: 'row 90: Q5',
    known: brokerLetters,
  },
  {
    name: 'discard-the-job-of-a-crashed-worker',
    file: deliveries,
    line: 'const getsLetter = rules.deadLetterTopic !== undefined || range.lock?.holder.writesDeadLetters;',
    wrong: 'const getsLetter = rules.deadLetterTopic !== undefined;',
    guard: 'row 88: Q5',
    known: workerLetters,
  },
  {
    name: 'restart-the-sequence-at-a-load',
    file: progress,
    line: 'return { ok: true, records: [headRecord(key, { ...head, leaderEpoch })] };',
    wrong: 'return { ok: true, records: [headRecord(key, { ...head, leaderEpoch, sequence: 0 })] };',
    guard: 'Q6',
    known: brokerLetters,
  },
  {
    name: 'apply-the-write-of-a-replaced-leader',
    file: progress,
    line: "if (write.leaderEpoch !== head.leaderEpoch) return { ok: false, error: 'FENCED_LEADER_EPOCH' };",
    wrong: '',
    guard: 'row 86: Q6',
    test: races,
  },
  {
    name: 'share-aborted-records',
    file: `${shares}batch-cache.ts`,
    line: 'const committed = new CommittedBatches(aborted);',
    wrong: 'const committed = new CommittedBatches([]);',
    guard: 'Q1, T5',
    known: brokerLetters,
  },
  {
    name: 'sleep-through-new-records',
    file: partition,
    line: 'partition.highWatermarkWatchers.add(this);',
    wrong: '',
    guard: 'Q7',
    test: races,
  },
  {
    name: 'spin-until-a-deferred-write',
    file: partition,
    line: 'if (state.hasChanges && !this.store.isBusy && this.store.dueMs === undefined) this.wake();',
    wrong: 'if (state.hasChanges && !this.store.isBusy) this.wake();',
    guard: 'Q7',
    test: races,
  },
  {
    name: 'never-deliver-a-suspect',
    file: state,
    line: "(suspect && offerOf('suspect', suspect.firstOffset, 1)) ??",
    wrong: '',
    guard: 'Q7',
    known: workerLetters,
  },
  {
    name: 'count-a-postponement',
    file: state,
    line: 'return postponed(range, dueTime(now, delayMs ?? 0), rules);',
    wrong: 'return postponed({ ...range, failureCount: range.failureCount + 1 }, dueTime(now, delayMs ?? 0), rules);',
    guard: 'Q4',
    test: model,
  },
  {
    name: 'exhaust-the-neighbour-of-a-crash',
    file: deliveries,
    line: "const wasApart = holder.isolatesCrashes ? isIsolated : range.outcome === 'abandoned';",
    wrong: "const wasApart = range.outcome === 'abandoned';",
    guard: 'row 88: Q1',
    test: model,
  },
  {
    name: 'trust-a-coordinator-without-dead-jobs',
    file: `${shares}state-store.ts`,
    line: 'state.deadJobs.detach();',
    wrong: '',
    guard: 'Q8',
    test: 'tests/simulation/sdk/dead-jobs.test.ts',
  },
  {
    name: 'store-no-dead-jobs',
    file: state,
    line: 'this.deadJobs.add({ offset, state, cause, hasLetter, deliveryCount, diedAtSeconds });',
    wrong: '',
    guard: 'Q8',
    known: brokerLetters,
  },
  {
    name: 'retry-a-whole-page',
    file: deadJobs,
    line: 'const marked = jobs.map((job) => (isNamed(job) ? requeued(job) : job));',
    wrong: "const marked = jobs.map((job) => (job.state === 'dead' ? requeued(job) : job));",
    guard: 'Q8',
    known: brokerLetters,
  },
  {
    name: 'store-no-slot-for-a-retried-job',
    file: state,
    line: 'this.#changed.add(admitted);',
    wrong: '',
    guard: 'Q1, Q8',
    known: brokerLetters,
  },
  {
    name: 'confirm-a-retry-before-its-write',
    file: `${shares}dead-job-calls.ts`,
    line: 'isComplete = state.retry(remaining);',
    wrong: 'if (state.retry(remaining)) return undefined;',
    guard: 'Q8',
    known: brokerLetters,
  },
];
