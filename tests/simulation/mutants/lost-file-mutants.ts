import type { Mutant } from './mutant.ts';

const log = 'services/broker/src/log/';
const lostFiles = { guard: 'row 68', test: `${log}lost-files.test.ts` };
const deferredEpochs = { guard: 'row 62', test: 'services/broker/src/replication/deferred-epochs.test.ts' };
const removals = { guard: 'row 69', test: `${log}compaction/removals.test.ts` };
const returning = { guard: 'row 69', test: 'tests/simulation/replication/returning-replica.test.ts' };

/** Wrong rules with which a replica overlooks its own losses. */
export const lostFileMutants: readonly Mutant[] = [
  {
    name: 'defer-an-epoch-that-commits-records',
    file: 'services/broker/src/replication/local-replica.ts',
    line: 'const mayDefer = this.#machine.highWatermark === epochStartOffset && uncleanEpoch !== leaderEpoch;',
    wrong: 'const mayDefer = uncleanEpoch !== leaderEpoch;',
    ...deferredEpochs,
  },
  {
    name: 'trust-a-checkpoint-that-lacks-an-epoch',
    file: `${log}leader-epochs.ts`,
    line: 'if (names.includes(pendingEpochFile)) this.#changes++;',
    wrong: '',
    ...deferredEpochs,
  },
  {
    name: 'move-a-log-without-its-pending-epoch',
    file: `${log}directories/directory-copy.ts`,
    line: 'if (!isLeftover(name)) this.#changes.set(name, Math.min(position, this.#changes.get(name) ?? position));',
    wrong:
      "if (!name.endsWith('.tmp')) this.#changes.set(name, Math.min(position, this.#changes.get(name) ?? position));",
    ...deferredEpochs,
  },
  {
    name: 'register-without-the-missing-logs',
    file: `${log}log-manager.ts`,
    line: 'if (topicId !== undefined) damaged.set(keyOf(topicId, partition), noIntactPart);',
    wrong: '',
    ...lostFiles,
  },
  {
    name: 'replace-a-missing-log-by-an-intact-one',
    file: `${log}log-lifecycle.ts`,
    line: 'const isMissing = missing !== undefined && (missing.topicId ?? wanted.topicId) === wanted.topicId;',
    wrong: 'const isMissing = false;',
    ...lostFiles,
  },
  {
    name: 'start-with-any-first-segment',
    file: `${log}lost-files.ts`,
    line: 'if (first === undefined ? !hasExisted : first <= deletedBelow) return undefined;',
    wrong: 'if (first !== undefined || !hasExisted) return undefined;',
    ...lostFiles,
  },
  {
    name: 'trust-the-end-of-a-closed-segment',
    file: `${log}recovery-survey.ts`,
    line: ': { wrongEnd: inFile(await findWrongEnd(segment)) };',
    wrong: ': {};',
    ...lostFiles,
  },
  {
    name: 'accept-a-segment-from-before-a-cleaning',
    file: `${log}segment/sealed-check.ts`,
    line: 'if (count <= cleaned.recordsCount) return undefined;',
    wrong: 'return undefined;',
    ...lostFiles,
  },
  {
    name: 'accept-a-transaction-index-from-before-a-cleaning',
    file: `${log}transactions/aborted-transactions.ts`,
    line: 'if (stored !== undefined && stored.length <= countMax) {',
    wrong: 'if (stored !== undefined) {',
    ...lostFiles,
  },
  {
    name: 'take-no-abort-files-for-no-aborts',
    file: `${log}recovery.ts`,
    line: 'restoreAbortMark(options.listed, recovered, producers);',
    wrong: '',
    ...lostFiles,
  },
  {
    name: 'overlook-files-that-disappear-while-they-are-open',
    file: `${log}log-manager.ts`,
    line: 'await log.lifecycle.checkFiles().catch(() => {});',
    wrong: '',
    ...lostFiles,
  },
  {
    name: 'continue-a-log-from-before-the-removals',
    file: 'services/broker/src/replication/partition-follower.ts',
    line: 'this.#log.followerAppender.followRemovals(response.removedBelow ?? 0);',
    wrong: '',
    ...returning,
  },
  {
    name: 'remove-a-tombstone-that-a-replica-lacks',
    file: `${log}compaction/cleaning-pass.ts`,
    line: 'keepsAllTombstones: !this.#options.isFullyReplicated,',
    wrong: '',
    ...returning,
  },
  {
    name: 'forget-the-removals-with-the-compaction-mark',
    file: `${log}segment/compaction-mark.ts`,
    line: 'content.removedBelow = evidence.removedBelow ?? evidence.committedOffset;',
    wrong: '',
    ...removals,
  },
  {
    name: 'expire-by-a-partial-index',
    file: `${log}segment/segment.ts`,
    line: 'content.unscannedFrom = bad?.offset;',
    wrong: '',
    ...lostFiles,
    test: `${log}segment/stale-indexes.test.ts`,
  },
  {
    name: 'store-a-partial-time-index',
    file: `${log}segment/segment.ts`,
    line: 'if (content.unscannedFrom !== undefined) await disk.remove(this.path(timeIndexSuffix));',
    wrong: 'if (false) return;',
    ...lostFiles,
    test: `${log}segment/stale-indexes.test.ts`,
  },
  {
    name: 'permit-every-gap-after-a-lost-record',
    file: `${log}segment/compaction-mark.ts`,
    line: 'content.gapsBelow = evidence.committedOffset;',
    wrong: 'content.gapsBelow = Number.MAX_SAFE_INTEGER;',
    ...lostFiles,
    test: `${log}segment/gap-check.test.ts`,
  },
  {
    name: 'take-a-corrupt-base-offset-for-a-gap',
    file: `${log}segment/offset-check.ts`,
    line: "return applies && recorded.offsetsSum !== this.#sum ? 'a batch has a corrupt base offset' : overlap;",
    wrong: 'return overlap;',
    ...lostFiles,
  },
  {
    name: 'keep-the-first-of-two-overlapping-batches',
    file: `${log}recovery-survey.ts`,
    line: 'if (bad !== undefined && (await gaps.rejectBatchBefore(bad))) bad = await scanAgain();',
    wrong: '',
    ...lostFiles,
    test: `${log}segment/gap-check.test.ts`,
  },
  {
    name: 'believe-the-epoch-of-the-last-batch',
    file: `${log}recovery-survey.ts`,
    line: 'verifiedEnd: options.epochs.wasVerified ? coveredEnd : 0,',
    wrong: 'verifiedEnd: 0,',
    ...lostFiles,
  },
  {
    name: 'discard-the-log-of-an-eligible-replica',
    file: 'services/broker/src/replication/core/replica-lifecycle.ts',
    line: 'const isNamed = [...isr, ...elr].some((member) => member.brokerId === self.brokerId);',
    wrong: 'const isNamed = isr.some((member) => member.brokerId === self.brokerId);',
    guard: 'row 57: R2',
    test: 'services/broker/src/replication/replica-target.test.ts',
  },
  {
    name: 'register-a-deleted-log-as-damaged',
    file: 'services/broker/src/replication/removal/removal-gate.ts',
    line: 'if (wasDamaged) onDamageChanged();',
    wrong: '',
    guard: 'row 57',
    test: 'tests/simulation/storage/damaged-logs.test.ts',
  },
];
