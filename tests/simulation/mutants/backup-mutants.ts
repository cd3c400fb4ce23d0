import { backupSeedsBase } from '../backup/parameters.ts';
import type { Mutant } from './mutant.ts';

const broker = 'services/broker/src/';
const storeTest = 'tests/simulation/damage/store.slow.test.ts';

/** Wrong rules of the backup, the restore and tiered storage. */
export const backupMutants: readonly Mutant[] = [
  {
    name: 'offload-open-transactions',
    file: `${broker}replication/tiering/tiering-rules.ts`,
    line: 'return decidedEnd(manifest, state, log);',
    wrong: 'return manifest.endOffset;',
    guard: 'row 106: B1',
    test: 'tests/simulation/tiering/reads.test.ts',
  },
  {
    name: 'save-only-local-records',
    file: `${broker}backup/cut.ts`,
    line: 'partitions.push({ ...id, placement, isExcluded: excluded, range });',
    wrong: `if (range) range.startOffset = placement.state.deletedBelow ?? 0;
      partitions.push({ ...id, placement, isExcluded: excluded, range });`,
    guard: 'row 106: B1',
    known: { seed: backupSeedsBase + 13 },
  },
  {
    name: 'resume-from-an-earlier-point',
    file: `${broker}backup/administration.ts`,
    line: 'if (maySkip) continue;',
    wrong: 'continue;',
    guard: 'row 105: B1',
    test: storeTest,
  },
  {
    name: 'witness-accepts-other-records',
    file: `${broker}backup/witness.ts`,
    line: 'if (own.hash === upload.manifest.hash) {',
    wrong: 'if (true) {',
    guard: 'row 101: B2',
    test: storeTest,
  },
  {
    name: 'expire-named-objects',
    file: `${broker}backup/expiry.ts`,
    line: 'if (isNeeded) this.#sweptAhead++;',
    wrong: 'if (round >= horizonRound) this.#sweptAhead++;',
    guard: 'row 103: B2',
    known: { seed: backupSeedsBase + 1 },
  },
  {
    name: 'show-the-local-start',
    file: `${broker}replication/tiering/retained-log.ts`,
    line: 'return this.startBefore(this.#log.logStartOffset);',
    wrong: 'return this.#log.logStartOffset;',
    guard: 'row 107: B3',
    known: { seed: backupSeedsBase + 13 },
  },
  {
    name: 'omit-remote-aborts',
    file: `${broker}replication/tiering/retained-log.ts`,
    line: 'if (!isReadCommitted) return read;',
    wrong: 'return read;',
    guard: 'row 108: B3, T5',
    known: { seed: backupSeedsBase + 13 },
  },
  {
    name: 'keep-unnamed-objects',
    file: `${broker}backup/core/named-objects.ts`,
    line: 'return this.#keys.has(key) || (parseObjectKey(key)?.round ?? -1) <= this.#unknownRound;',
    wrong: 'return true;',
    guard: 'row 103: B4',
    known: { seed: backupSeedsBase + 13 },
  },
  {
    name: 'hold-without-a-limit',
    file: `${broker}replication/high-watermark-hold.ts`,
    line: 'const expiry = this.#timers.after(durationMs, () => this.end());',
    wrong: 'const expiry = this.#timers.after(durationMs, () => {});',
    guard: 'row 109: B5',
    test: storeTest,
  },
  {
    name: 'cut-without-a-hold',
    file: `${broker}replication/local-replica.ts`,
    line: 'const isHeld = (): boolean => options.hold?.defers(this) ?? false;',
    wrong: 'const isHeld = (): boolean => false;',
    guard: 'row 102: B6',
    known: { seed: backupSeedsBase + 2 },
  },
  {
    name: 'abort-decided-transactions',
    file: `${broker}restore/points/outcomes.ts`,
    line: "return open.producerEpoch === committedEpoch ? 'commit' : 'abort';",
    wrong: "return 'abort';",
    guard: 'row 102: B6, T1',
    test: 'tests/simulation/restore/restore.test.ts',
  },
  {
    name: 'restore-transactional-ids',
    file: `${broker}restore/points/broker-download.ts`,
    line: 'const id = topic === transactionsTopic || isExcluded(source, topic) ? undefined : saved.manifest;',
    wrong: 'const id = isExcluded(source, topic) ? undefined : saved.manifest;',
    guard: 'row 102: B6',
    known: { seed: backupSeedsBase + 1 },
  },
  {
    name: 'restored-cluster-owns-the-backup',
    file: `${broker}backup/runner.ts`,
    line: 'if (!(await this.#isOwner(seen)))',
    wrong: 'if (false)',
    guard: 'row 104: B7',
    test: 'tests/simulation/restore/restore.test.ts',
  },
  {
    name: 'ignore-foreign-points',
    file: `${broker}backup/core/lineage.ts`,
    line: 'return points.findLast(({ round, hash }) => round > state.listedRound && !state.written.includes(hash));',
    wrong: 'return points.findLast(({ round, hash }) => false);',
    guard: 'row 104: B7',
    test: storeTest,
  },
];
