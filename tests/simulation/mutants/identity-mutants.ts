import type { Mutant } from './mutant.ts';

type Rule = readonly [name: string, file: string, line: string, wrong: string];

const broker = 'services/broker/src/';

function mutantsOf(guard: string, test: string, rules: readonly Rule[]): Mutant[] {
  return rules.map(([name, file, line, wrong]) => ({ name, file: broker + file, line, wrong, guard, test }));
}

/** Wrong rules about which log a file belongs to, and which records a removal refers to. */
export const identityMutants: readonly Mutant[] = [
  ...mutantsOf('row 18', 'tests/simulation/replication/recreated-topics.test.ts', [
    [
      'reopen-the-log-of-a-deleted-topic',
      'replication/replica-manager.ts',
      "if (!hosted.isLeaving) hosted.setTarget({ kind: 'idle' });",
      "hosted.setTarget({ kind: 'idle' });",
    ],
  ]),
  ...mutantsOf('row 98', `${broker}log/foreign-files.test.ts`, [
    ['share-a-topic-id', 'log/directories/directory-startup.ts', 'await quarantineSharedIds(this.#parts);', ''],
    [
      'continue-another-history',
      'log/journal/journal-replay.ts',
      'if (await hasOtherHistory(file, run)) {',
      'if (false) {',
    ],
    [
      'believe-a-file-without-proof',
      'log/files/file-proofs.ts',
      'const actual = bytes && crc32c(bytes);',
      'return bytes;',
    ],
    ['believe-a-snapshot-of-another-epoch', 'log/recovery.ts', 'proofs.epochs = recovered.epochs;', ''],
    ['believe-a-foreign-segment', 'log/recovery-verdict.ts', "[facts.foreign, true, 'lost'],", ''],
    [
      'believe-a-foreign-index',
      'log/segment/segment.ts',
      'return (await indexesMatch(await this.file(), content, this.place.indexIntervalBytes)) ? content : undefined;',
      'return content;',
    ],
    [
      'believe-a-foreign-checkpoint',
      'log/files/checkpoint-file.ts',
      'for (const name of foreign) offsets.delete(name);',
      '',
    ],
  ]),
  ...mutantsOf('row 98', `${broker}log/empty-segments.test.ts`, [
    [
      'believe-batches-in-an-empty-segment',
      'log/recovery-survey.ts',
      'if (segment.isEmpty || !proofs.isProvenEmpty(segment)) {',
      'if (true) {',
    ],
    [
      'journal-the-first-batch',
      'log/log-durability.ts',
      'const namedSegment = active.isEmpty ? undefined : active;',
      'const namedSegment = active;',
    ],
    ['keep-the-empty-proof', 'log/log-durability.ts', 'proofShortage = await proofs.settle();', ''],
    ['commit-without-a-proof', 'log/log-durability.ts', 'if (proofShortage !== undefined) throw proofShortage;', ''],
    [
      'commit-with-a-provisional-proof',
      'log/log-durability.ts',
      'bounds.unprovenOffset = unprovenOffset;',
      'bounds.unprovenOffset = undefined;',
    ],
    [
      'discard-proofs-with-the-manifest',
      'log/files/log-manifest.ts',
      'this.hasProofs = content === undefined ? false : content.hasProofs;',
      'this.hasProofs = content?.hasProofs;',
    ],
  ]),
  ...mutantsOf('row 61', `${broker}log/compaction/cleaner.faults.test.ts`, [
    [
      'lose-a-proof-in-a-swap',
      'log/files/file-proofs.ts',
      'names.map((name) => (name.endsWith(swapSuffix) ? name.slice(0, -swapSuffix.length) : name)),',
      'names,',
    ],
  ]),
  ...mutantsOf('row 98', 'tests/simulation/storage/unproven-segments.test.ts', [
    [
      'elect-an-unproven-segment',
      'controller/core/log-comparison.ts',
      'if (best?.end === undefined || each.provenEnd === undefined) return false;',
      'if (true) return false;',
    ],
    [
      'truncate-an-unproven-segment',
      'replication/removal/end-gate.ts',
      'if (log.unprovenFrom !== undefined && request.to < log.logEndOffset) {',
      'if (false) {',
    ],
    [
      'forget-a-provisional-proof',
      'log/files/file-proofs.ts',
      'proofs.#mayHaveProvisional ||= Number(epoch) === provisionalEpoch;',
      '',
    ],
    [
      'doubt-an-earlier-release',
      'log/log-directory.ts',
      'this.mayLackProofs = this.hadProofs === true && !opened.manifest.syncsProofs;',
      'this.mayLackProofs = false;',
    ],
    [
      'keep-a-provisional-proof',
      'replication/partition-follower.ts',
      "if (this.#log.state.kind === 'open') this.#replica.acceptSegments();",
      'return false;',
    ],
  ]),
  ...mutantsOf('row 98', 'tests/simulation/damage/damage-sweep.test.ts', [
    [
      'accept-an-unconfirmed-segment',
      'replication/removal/replica-comparison.ts',
      'if (isPrefix && log.hasUnprovenSegment && sample.isAnswered && !sample.isConfirmed)',
      'if (false)',
    ],
    [
      'compare-only-before-a-truncation',
      'replication/partition-follower.ts',
      'this.#isUncompared ||= this.#log.logEndOffset === this.#recoveredEndOffset;',
      '',
    ],
    [
      'open-the-log-of-another-topic',
      'replication/removal/removal-gate.ts',
      'if ((logs.get(name.topicId, name.partition)?.topic ?? name.topic) !== name.topic) await this.quarantine(name);',
      '',
    ],
    [
      'miss-a-log-with-a-corrupt-id',
      'log/directories/reconcile-logs.ts',
      '.find(({ topicId }) => wanted === undefined || topicId === wanted || isCorruptCopy(topicId, wanted));',
      '.find(({ topicId }) => wanted === undefined || topicId === wanted);',
    ],
    [
      'overlook-the-proof-of-an-index',
      'log/transactions/abort-mark.ts',
      '.map((name) => provenFileOf(name) ?? name)',
      '',
    ],
    [
      'lead-with-deleted-records',
      'replication/removal/start-gate.ts',
      'if (others.length >= 2 && end > log.logStartOffset) this.#expireBefore(log, end);',
      '',
    ],
  ]),
  ...mutantsOf('row 66', 'tests/simulation/damage/damage-sweep.test.ts', [
    [
      'confirm-an-epoch-by-a-corrupt-checkpoint',
      'log/epoch-recovery.ts',
      'this.#isDiscredited = !this.#epochs.wasVerified;',
      '',
    ],
  ]),
  ...mutantsOf('row 66', 'tests/simulation/storage/corrupt-epochs.test.ts', [
    [
      'elect-an-unproven-epoch',
      'log/recovery-survey.ts',
      'if (unconfirmed !== undefined) this.#options.proofs.adoptEpoch(unconfirmed);',
      '',
    ],
    [
      'forget-an-unproven-epoch',
      'log/files/file-proofs.ts',
      'const isNeeded = file.endsWith(epochSuffix) ? Number(epoch) === provisionalEpoch : present.has(file);',
      'const isNeeded = present.has(file);',
    ],
    [
      'follow-with-an-unproven-epoch',
      'replication/partition-follower.ts',
      "if (this.#isUncompared || this.#log.unprovenFrom !== undefined) return 'unproven';",
      "if (this.#isUncompared || this.#log.hasUnprovenSegment) return 'unproven'; this.#replica.acceptSegments();",
    ],
  ]),
  ...mutantsOf('row 99', 'tests/simulation/storage/differing-replicas.test.ts', [
    [
      'rejoin-without-a-comparison',
      'replication/hosted-partition.ts',
      'return this.#comparison(partition, followed) !== undefined;',
      'return this.#comparison(partition, followed) === null;',
    ],
    ['scrub-without-a-comparison', 'log/scrub/scrubber.ts', 'visit: digests.add,', ''],
    [
      'give-way-to-one-replica',
      'replication/core/range-comparison.ts',
      "if (otherCount > ownCount) return 'outvoted';",
      "if (otherCount > 0) return 'outvoted';",
    ],
  ]),
  ...mutantsOf('row 99', `${broker}replication/core/range-comparison.test.ts`, [
    [
      'condemn-a-diverged-log',
      'replication/core/range-comparison.ts',
      'return theirs > (own.epochs.at(-1) ?? -1) && ownEpochs.some(({ epoch }) => epoch === theirs);',
      'return theirs > (own.epochs.at(-1) ?? -1);',
    ],
  ]),
  ...mutantsOf('row 99', 'tests/simulation/storage/contradicting-epochs.test.ts', [
    [
      'await-a-truncation-forever',
      'replication/removal/replica-comparison.ts',
      'await this.#compareEnd(log, true);',
      'await this.#compareEnd(log);',
    ],
    [
      'lead-with-a-late-epoch',
      'replication/removal/replica-comparison.ts',
      'const isPrefix = sample.isPrefix || (sample.isChallenge && isContinued(log.leaderEpochs.entries, own, other));',
      'const isPrefix = sample.isPrefix;',
    ],
    [
      'outvote-the-only-member-forever',
      'replication/removal/replica-comparison.ts',
      'if (sample.isPrefix && dissenters.some((id) => this.#isOnlyMember(log, id))) return dispute;',
      '',
    ],
    [
      'compare-no-compacted-end',
      'replication/removal/replica-comparison.ts',
      'if (end === undefined || (end.range.offset === end.range.endOffset && !isPrefix)) return true;',
      'if (end === undefined || end.range.offset === end.range.endOffset) return true;',
    ],
    [
      'keep-an-early-empty-epoch',
      'replication/partition-follower.ts',
      "if (isEpochEmpty) return this.#remove('truncate', followed, logEndOffset, true);",
      '',
    ],
    [
      'compare-deleted-records',
      'replication/partition-follower.ts',
      'if (leaderLogStartOffset >= logEndOffset) return this.restartAt(followed, leaderLogStartOffset, true);',
      '',
    ],
  ]),
  ...mutantsOf('row 78', 'tests/simulation/storage/removal.test.ts', [
    [
      'repeat-a-deletion-after-a-loss',
      'replication/removal/start-gate.ts',
      "if ((uncleanEpoch ?? uncomparedEpoch) !== undefined || !log.config['flush.before.ack']) return;",
      '',
    ],
    [
      'give-up-a-failed-deletion',
      'replication/removal/start-gate.ts',
      "if (!(error instanceof StorageError) || error.code !== 'full') throw error;",
      'throw error;',
    ],
    ['log-every-repeated-deletion', 'replication/removal/start-gate.ts', 'state.refusedOffset = offset;', ''],
    [
      'delete-after-a-truncation',
      'replication/removal/start-gate.ts',
      'if (log.truncationsCount !== truncationsCount || log.lifecycle.isTruncating) return false;',
      '',
    ],
  ]),
  ...mutantsOf('row 100', 'tests/simulation/storage/destruction.test.ts', [
    [
      'delete-a-topic-by-its-name',
      'controller/controller-term.ts',
      'if (expectedId !== undefined && topic?.id !== expectedId)',
      'if (false)',
    ],
    [
      'skip-jobs-below-any-log-start',
      'replication/removal/start-gate.ts',
      'const { logStartOffset } = log;',
      'return log.logStartOffset;',
    ],
  ]),
  ...mutantsOf('row 100', 'tests/simulation/exhaustive/exhaustive.test.ts', [
    [
      'delete-without-a-record',
      'replication/core/removal-rules.ts',
      'return Math.min(wanted, dispensableEnd);',
      'return Math.min(wanted, dispensableEnd || wanted);',
    ],
  ]),
];
