import type { Mutant } from './mutant.ts';

const log = 'services/broker/src/log/';
const replication = 'services/broker/src/replication/';

type Rule = readonly [name: string, file: string, line: string, wrong: string];

const durability: readonly Rule[] = [
  ['skip-the-replay', 'log-loader.ts', 'if (directory.cleanShutdown === undefined)', 'if (false)'],
  ['commit-before-the-journal-is-synced', 'journal/journal.ts', 'await synced;', 'synced.catch(() => {});'],
  [
    'commit-appends-from-during-the-sync',
    'journal/journal.ts',
    'for (const [lease, offset] of targets) lease.committed(offset);',
    'for (const [lease, offset] of targets) lease.committed(lease.endOffset);',
  ],
  [
    'commit-a-frame-that-was-not-written',
    'journal/journal.ts',
    'for (const lease of this.#joined) lease.bypassed();',
    '',
  ],
  [
    'commit-beyond-a-bypassed-append',
    'journal/journal-lease.ts',
    "if (this.state !== 'active' || this.#startOffset > bounds.flushedOffset) return false;",
    "if (this.state !== 'active' || false) return false;",
  ],
  [
    'commit-in-a-segment-without-a-name',
    'journal/journal-lease.ts',
    'if (this.namedSegment !== segments.active) return false;',
    '',
  ],
  [
    'commit-without-the-compaction-mark',
    'journal/journal-lease.ts',
    'return hasEpochs && compactionMark.isDurable && aborted.isDurable;',
    'return hasEpochs && true && aborted.isDurable;',
  ],
  [
    'commit-without-the-abort-mark',
    'journal/journal-lease.ts',
    'return hasEpochs && compactionMark.isDurable && aborted.isDurable;',
    'return hasEpochs && compactionMark.isDurable && true;',
  ],
  ['commit-before-the-previous-round', 'journal/journal.ts', 'if (previous !== undefined) await previous.ended;', ''],
  ['begin-a-lease-without-a-durable-mark', 'journal/journal-link.ts', 'segments.namesChanged();', ''],
  ['end-a-lease-without-a-sync', 'journal/journal-link.ts', 'await segments.syncBatches();', ''],
  [
    'reuse-a-journal-file-without-write-back',
    'journal/write-back.ts',
    'if (!lease.needsEntriesBelow(endOffset)) return;',
    'return;',
  ],
  [
    'reuse-a-journal-file-after-a-failed-sync',
    'journal/write-back.ts',
    'if (this.#failure !== undefined) throw this.#failure;',
    '',
  ],
  [
    'remove-a-journal-that-is-needed',
    'log-manager.ts',
    'const isEmpty = isUnused && (await succeeds(() => directory.journal.remove()));',
    'const isEmpty = (await succeeds(() => directory.journal.remove()));',
  ],
  [
    'keep-a-journal-after-a-clean-shutdown',
    'log-manager.ts',
    'const isEmpty = isUnused && (await succeeds(() => directory.journal.remove()));',
    'const isEmpty = isUnused && (await succeeds(() => directory.journal.close()));',
  ],
  [
    'trust-a-clean-shutdown-beside-a-journal',
    'log-directory.ts',
    'const clean = isLatest && (await disk.stat(journalDirectoryIn(path))) === undefined ? marker : undefined;',
    'const clean = isLatest && true ? marker : undefined;',
  ],
  [
    'checkpoint-a-journaled-offset',
    'partition-log.ts',
    "return this.state.kind === 'open' && !this.lifecycle.isTruncating ? this.#bounds.syncedOffset : undefined;",
    "return this.state.kind === 'open' && !this.lifecycle.isTruncating ? this.#bounds.flushedOffset : undefined;",
  ],
  [
    'move-a-log-during-its-lease',
    'partition-log.ts',
    'await this.#journal.endLease().catch((error: unknown) => Promise.reject(this.#fail(error)));',
    'await Promise.resolve().catch((error: unknown) => Promise.reject(this.#fail(error)));',
  ],
  [
    'let-the-journal-grow',
    'journal/journal-space.ts',
    'const totalBytes = Math.min(journalBytes, diskShareMax * (await disk.totalBytes(path)));',
    'const totalBytes = Math.min(2 ** 30, diskShareMax * (await disk.totalBytes(path)));',
  ],
];

const epochs: readonly Rule[] = [
  [
    'commit-without-the-leader-epoch',
    'journal/journal-lease.ts',
    'return hasEpochs && compactionMark.isDurable && aborted.isDurable;',
    'return true && compactionMark.isDurable && aborted.isDurable;',
  ],
  ['lead-before-the-journal-is-synced', 'journal/journal-link.ts', 'await this.#held?.journal.flush();', ''],
  ['commit-an-epoch-that-was-not-written', 'journal/journal-lease.ts', 'this.#epochsVersion = -1;', ''],
  [
    'checkpoint-beyond-an-unwritten-epoch',
    'log-durability.ts',
    'if (!keepsMarks) bounds.syncedOffset = reached;',
    'bounds.syncedOffset = reached;',
  ],
  ['end-a-lease-without-its-epochs', 'journal/journal-link.ts', 'await this.syncEpochMarks();', ''],
  [
    'reuse-a-journal-file-that-has-an-epoch',
    'journal/journal-lease.ts',
    "return this.state !== 'ended' && (bounds.syncedOffset < offset || leaderEpochs.hasMarks);",
    "return this.state !== 'ended' && bounds.syncedOffset < offset;",
  ],
  [
    'forget-an-epoch-on-a-full-disk',
    'log-durability.ts',
    'await this.#journal.syncEpochMarks().catch((cause: unknown) => Promise.reject(this.#parts.fail(cause)));',
    '',
  ],
];

const replay: readonly Rule[] = [
  ['truncate-during-a-lease', 'log-truncation.ts', 'await this.#parts.endLease();', ''],
  ['empty-a-log-during-its-lease', 'log-truncation.ts', 'await endLease();', ''],
  ['compact-during-a-lease', 'log-cleanup.ts', 'await this.#parts.endLease();', ''],
  ['delete-a-log-during-its-lease', 'log-lifecycle.ts', 'await log.discard();', 'await log.abandon();'],
  ['keep-a-lease-after-a-crash', 'log-durability.ts', 'await this.#journal.renewLease(journal, lastBatch);', ''],
  ['keep-the-mark-of-an-ended-lease', 'journal/journal-link.ts', 'await this.leave();', 'await this.release();'],
  [
    'replay-a-revoked-lease',
    'journal/journal-replay.ts',
    'for (const { leaseId, bytes } of entries) if (bytes.length === 0) writers.delete(leaseMarkOf(leaseId));',
    'for (const { leaseId, bytes } of entries) if (false) writers.delete(leaseMarkOf(leaseId));',
  ],
  ['keep-the-frames-of-an-earlier-run', 'journal/journal-file.ts', 'if (file.size > 0) {', 'if (false) {'],
  [
    'replay-a-corrupt-frame',
    'journal/journal-format.ts',
    'if (checksum !== bytes.readUInt32BE(at + frameLayout.checksum)) return undefined;',
    'if (false) return undefined;',
  ],
];

const deferral: readonly Rule[] = [
  ['roll-before-deferred-appends-are-written', 'segment-lifecycle.ts', 'this.#segments.active.writeDeferred();', ''],
  ['commit-deferred-appends-on-a-full-disk', 'segment/segment-file.ts', 'return stoppedAt;', 'return undefined;'],
  ['forget-deferred-appends-on-a-full-disk', 'segment/segment.ts', 'this.isDirty ||= stoppedAt !== undefined;', ''],
  [
    'defer-an-append-with-acks-1',
    'partition-log.ts',
    'this.#append(records, nextOffset, nowMs, awaitsCommit);',
    'this.#append(records, nextOffset, nowMs, true);',
  ],
];

const unwritten: readonly Rule[] = [
  [
    'stop-syncing-with-deferred-appends',
    'local-replica.ts',
    'return this.#log.logEndOffset > counted && this.#log.unprovenFrom === undefined;',
    'return this.#rules.flushBeforeAck && this.#log.logEndOffset > counted && this.#log.unprovenFrom === undefined;',
  ],
  [
    'count-deferred-appends-of-the-leader',
    'core/partition-state-machine.ts',
    'this.#writtenOffset = writtenOffset;',
    'this.#writtenOffset = logEndOffset;',
  ],
  [
    'count-deferred-appends-of-a-follower',
    'core/leader-state.ts',
    'const written = fetch.writtenOffset ?? fetch.fetchOffset;',
    'const written = fetch.fetchOffset;',
  ],
];

const discardsOfLogs: readonly Rule[] = [
  ['discard-written-appends', 'log-truncation.ts', 'if (plan.offset !== bounds.writtenOffset) return;', ''],
  ['keep-a-discarded-abort', 'log-truncation.ts', 'aborted.discardFrom(plan.offset);', ''],
  [
    'remove-the-journal-before-its-marks',
    'log-manager.ts',
    'const isUnused = isDrained && ![...directory.logs].some((log) => log.hasJournalMark);',
    'const isUnused = isDrained;',
  ],
];

const discardsOfReplicas: readonly Rule[] = [
  ['wait-for-a-refused-sync', 'local-replica.ts', 'if (isRefused) this.refusedSyncWatchers.wakeAll();', ''],
];

function mutantsOf(
  rules: readonly Rule[],
  guard: string,
  testFile = 'journal/journal.test.ts',
  folder = log,
): Mutant[] {
  const test = folder + testFile;
  return rules.map(([name, file, line, wrong]) => ({ name, file: folder + file, line, wrong, guard, test }));
}

const gathering: readonly Rule[] = [
  [
    'gather-until-a-sync-ends',
    'log/journal/journal.ts',
    'if (!isDue && this.#gathered === undefined) return;',
    'if (!isFree || (!isDue && this.#gathered === undefined)) return;',
  ],
  [
    'gather-an-append-that-needs-no-journal',
    'log/journal/journal-link.ts',
    'return !this.isBypassedBy(bytes) && this.#held?.journal.gather(append) === true;',
    'return this.#held?.journal.gather(append) === true;',
  ],
];

/** Wrong rules of the journal. */
export const journalMutants: readonly Mutant[] = [
  ...mutantsOf(durability, 'row 76'),
  ...mutantsOf(epochs, 'row 76', 'journal/journal-epochs.test.ts'),
  ...mutantsOf(replay, 'row 77'),
  ...mutantsOf(gathering, 'row 76', 'requests/produce/append-batcher.test.ts', 'services/broker/src/'),
  ...mutantsOf(deferral, 'row 76', 'deferred-appends.test.ts'),
  ...mutantsOf(unwritten, 'row 76', 'local-replica.test.ts', replication),
  ...mutantsOf(discardsOfLogs, 'row 74', 'deferred-appends.test.ts'),
  ...mutantsOf(discardsOfReplicas, 'row 74', 'local-replica.test.ts', replication),
];
