import type { Mutant } from './mutant.ts';

const descriptors = 'packages/runtime/src/descriptors/';
const broker = 'services/broker/src/';
const guard = 'row 74';
const ofFiles = { guard, test: `${descriptors}budgeted-disk.test.ts` };
const ofSpace = { guard, test: 'tests/simulation/space/full-disks.test.ts' };
const ofCluster = { guard, test: 'tests/simulation/requests/resource-limits.test.ts' };
const ofLogs = { guard, test: `${broker}log/shortage.test.ts` };

/** Wrong rules for a lack of file descriptors or disk space. */
export const resourceMutants: readonly Mutant[] = [
  {
    name: 'close-a-file-without-a-sync',
    file: `${descriptors}reopening-file.ts`,
    line: 'await (this.#isDirty ? this.#sync(handle).catch(() => {}) : this.#synced);',
    wrong: 'this.#isDirty = false;',
    ...ofFiles,
  },
  {
    name: 'trust-a-write-through-a-closed-descriptor',
    file: `${descriptors}reopening-file.ts`,
    line: 'for (const { repeat } of this.#takeKept()) {',
    wrong: 'for (const { repeat } of this.#takeKept().slice(0, 0)) {',
    ...ofFiles,
  },
  {
    name: 'reopen-any-file-of-that-name',
    file: `${descriptors}reopening-file.ts`,
    line: 'if (handle.identity === this.#identity) {',
    wrong: 'if (handle !== undefined) {',
    ...ofFiles,
  },
  {
    name: 'fail-without-a-descriptor',
    file: `${descriptors}file-share.ts`,
    line: "if (!isDiskError(error, 'too-many-files')) throw error;",
    wrong: 'throw error;',
    ...ofFiles,
  },
  {
    name: 'serve-clients-from-the-share-of-brokers',
    file: `${broker}listeners/limits/connection-quota.ts`,
    line: 'if (this.#count <= shares.clients) return undefined;',
    wrong: 'return undefined;',
    ...ofCluster,
  },
  {
    name: 'refuse-brokers-with-clients',
    file: `${broker}listeners/limits/provisional-connection.ts`,
    line: 'if (betweenBrokers.test(path)) {',
    wrong: 'if (false) {',
    ...ofCluster,
  },
  {
    name: 'give-up-a-role-on-a-full-disk',
    file: `${broker}replication/hosted-partition.ts`,
    line: 'this.#retry = timers.after(retryMs, () => this.#advance());',
    wrong: '',
    ...ofCluster,
  },
  {
    name: 'truncate-on-a-full-disk',
    file: `${broker}log/shortage.ts`,
    line: 'if ((await recoveryBytes(disk, directory)) >= freeBytesMin) return;',
    wrong: 'return;',
    ...ofLogs,
  },
  {
    name: 'accept-records-below-the-minimum',
    file: `${broker}replication/partition.ts`,
    line: 'assertSpaceForRecords(this.log, records.length);',
    wrong: '',
    ...ofSpace,
  },
  {
    name: 'give-the-whole-reserve-to-commits',
    file: `${broker}log/directories/space-budget.ts`,
    line: "const keptBytes = purpose === 'state' ? Math.floor(this.#wantedReserveBytes / 2) : 0;",
    wrong: 'const keptBytes = 0;',
    ...ofSpace,
  },
  {
    name: 'leave-a-loan-to-other-programs',
    file: 'packages/runtime/src/space-reserve.ts',
    line: 'this.#file.resize(this.heldBytes);',
    wrong: '',
    ...ofSpace,
  },
  {
    name: 'wait-for-full-followers',
    file: `${broker}replication/core/leader-state.ts`,
    line: 'if (!this.isUnderMinInSync) return undefined;',
    wrong: 'return undefined;',
    ...ofSpace,
  },
  {
    name: 'commit-within-an-earlier-epoch',
    file: `${broker}replication/core/leader-state.ts`,
    line: 'return end > lastBatchEpochStart && end < epochStartOffset ? end : undefined;',
    wrong: 'return end > 0 && end < epochStartOffset ? end : undefined;',
    guard: 'row 81',
    test: `${broker}replication/core/leader-state.test.ts`,
  },
  {
    name: 'coordinate-without-a-reserve',
    file: 'services/coordinator/src/disk-reserve.ts',
    line: 'if (!isClosed) reserve.adjust(wanted, freeBytes);',
    wrong: '',
    ...ofSpace,
  },
  {
    name: 'keep-all-log-lines',
    file: 'packages/service-process/src/log-output.ts',
    line: 'this.#waitingBytes += bytes.length;',
    wrong: '',
    guard,
    test: 'packages/service-process/src/log-output.system.test.ts',
  },
  {
    name: 'take-an-unwritten-epoch-for-a-bug',
    file: 'services/broker/src/log/partition-log.ts',
    line: 'await this.#journal.commitEpochs();',
    wrong: 'return this.#journal.commitEpochs();',
    guard: 'row 74',
    test: 'services/broker/src/log/partition-log.test.ts',
  },
  {
    name: 'take-a-failed-quarantine-for-a-bug',
    file: 'services/broker/src/log/log-manager.ts',
    line: 'if (!isDiskError(error)) throw error;',
    wrong: 'throw error;',
    guard: 'row 56',
    test: 'services/broker/src/log/shortage.test.ts',
  },
  {
    name: 'fail-a-stop-on-a-full-disk',
    file: 'services/broker/src/log/log-directory.ts',
    line: "if (!isDiskError(error, 'full')) throw error;",
    wrong: 'throw error;',
    guard: 'row 74',
    test: 'services/broker/src/log/shortage.test.ts',
  },
];
