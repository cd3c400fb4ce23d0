import type { Mutant } from './mutant.ts';

/** Wrong rules for the recovery, the indexes and the reads of a log. */
export const logMutants: readonly Mutant[] = [
  {
    name: 'trust-the-page-cache-after-a-crash',
    file: 'services/broker/src/log/log-durability.ts',
    line: 'if (segment.nextOffset > recoveryPoint && !wasCleanShutdown) await segment.rewriteFrom(recoveryPoint);',
    wrong: 'if (segment.nextOffset > recoveryPoint && !wasCleanShutdown) segment.isDirty = true;',
    guard: 'row 56',
    test: 'services/broker/src/log/recovery.test.ts',
  },
  {
    name: 'serve-a-corrupt-leader-epoch',
    file: 'services/broker/src/log/segment/segment-reader.ts',
    line: 'if (epoch < 0 || epoch === partitionLeaderEpoch) return undefined;',
    wrong: 'return undefined;',
    guard: 'row 62: C9',
    test: 'services/broker/src/log/partition-log.test.ts',
  },
  {
    name: 'leave-a-gap-in-the-tail',
    file: 'services/broker/src/log/log-tail.ts',
    line: 'if (this.#nextOffset !== undefined && this.#nextOffset !== baseOffset) this.clear();',
    wrong: '',
    guard: 'C7',
    test: 'services/broker/src/log/log-tail.test.ts',
  },
  {
    name: 'end-a-segment-with-its-rebuilt-indexes',
    file: 'services/broker/src/log/segment/segment.ts',
    line: 'if (content.sizeBytes < this.#sizeBytes) {',
    wrong: 'if (false) {',
    guard: 'L1',
    test: 'services/broker/src/log/segment/stale-indexes.test.ts',
  },
  {
    name: 'keep-stale-indexes-at-the-recovery-point',
    file: 'services/broker/src/log/recovery-survey.ts',
    line: 'return !this.#options.wasCleanShutdown && next.baseOffset >= this.#options.recoveryPoint;',
    wrong: 'return !this.#options.wasCleanShutdown && next.baseOffset > this.#options.recoveryPoint;',
    guard: 'L8',
    test: 'services/broker/src/log/segment/stale-indexes.test.ts',
  },
  {
    name: 'accept-a-corrupt-epoch-at-the-second-restart',
    file: 'services/broker/src/log/recovery.ts',
    line: "markedDamage: lostStart ?? (damageMark === 'none' ? undefined : await readMarkedDamage(disk, directory)),",
    wrong:
      "markedDamage: lostStart ?? (damageMark !== 'synced-part' ? undefined : await readMarkedDamage(disk, directory)),",
    guard: 'row 62: L2',
    test: 'services/broker/src/log/epoch-recovery.test.ts',
  },
  {
    name: 'accept-a-corrupt-epoch-at-the-end-of-a-segment',
    file: 'services/broker/src/log/epoch-recovery.ts',
    line: 'return first === undefined || this.#refutesSuspect(first);',
    wrong: 'return false;',
    guard: 'row 62: L2',
    test: 'services/broker/src/log/epoch-recovery.test.ts',
  },
];
