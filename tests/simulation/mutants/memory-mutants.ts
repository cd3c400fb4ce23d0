import type { Mutant } from './mutant.ts';

const guard = 'row 114';
const memory = 'services/broker/src/memory/';
const service = 'packages/service-process/src/';
const ofAdmission = { guard, file: `${memory}admission.ts`, test: `${memory}admission.test.ts` };
const ofBackup = { guard, file: `${memory}budget.ts`, test: 'services/broker/src/observability/memory-census.test.ts' };
const ofSockets = { guard, file: `${service}process-resident.ts`, test: `${service}process-resident.system.test.ts` };

/** Wrong rules for a lack of memory. */
export const memoryMutants: readonly Mutant[] = [
  {
    name: 'fill-the-heap-with-partitions',
    line: "if (sizeOf('partitions') !== 0 && !leaves(usageShare)) return { kind: 'partitions', node: thisBroker };",
    wrong: '',
    ...ofAdmission,
  },
  {
    name: 'refuse-the-state-of-a-failover',
    line: 'if (kind === undefined || (growth.isTakenOver && leaves(marginShare))) return undefined;',
    wrong: 'if (kind === undefined) return undefined;',
    ...ofAdmission,
  },
  {
    name: 'keep-no-room-for-records',
    line: 'return bytes === 0 || this.#heap === undefined ? 0 : bytes + this.#hiddenBytes + laterCodeBytes;',
    wrong: 'return bytes;',
    ...ofBackup,
  },
  {
    name: 'refuse-a-round-for-garbage',
    line: 'if (!fits()) resident.collect();',
    wrong: '',
    ...ofBackup,
  },
  {
    name: 'begin-a-round-in-a-full-heap',
    line: 'if (fits()) return;',
    wrong: 'return;',
    ...ofBackup,
  },
  {
    name: 'load-the-console-in-a-full-heap',
    line: 'return heap.liveBytes + this.backupBytes() + consoleBytes <= heap.limitBytes;',
    wrong: 'return true;',
    ...ofBackup,
  },
  {
    name: 'load-the-console-without-asking',
    file: 'services/broker/src/console/add-console.ts',
    line: 'if (loaded === undefined && !parts.memory.hasRoomForConsole) {',
    wrong: 'if (false) {',
    guard,
    test: 'tests/console/api.test.ts',
  },
  {
    name: 'ignore-socket-buffers',
    line: 'return this.#use.anonymousBytes + this.#use.socketBytes;',
    wrong: 'return this.#use.anonymousBytes;',
    ...ofSockets,
  },
  {
    name: 'refuse-for-harmless-socket-buffers',
    line: 'return this.#chargedBytes + addedBytes > heapShares.full * this.limitBytes ? this.#use.socketBytes : 0;',
    wrong: 'return this.#use.socketBytes;',
    ...ofSockets,
  },
  {
    name: 'count-the-sockets-of-the-host',
    line: 'for (const path of [...paths].reverse()) {',
    wrong: 'for (const path of paths) {',
    ...ofSockets,
    file: `${service}memory-limit.ts`,
  },
  {
    name: 'leave-decompressed-records-to-the-collector',
    file: 'services/broker/src/worker-main.ts',
    line: 'serveTasks(tasks, withTemporaryContent);',
    wrong: 'serveTasks(tasks);',
    guard,
    test: 'services/broker/src/worker-main.test.ts',
  },
  {
    name: 'keep-points-in-the-heap',
    file: 'services/broker/src/backup-core/point-partitions.ts',
    line: 'const partitions = new PackedMap(packing);',
    wrong: 'const partitions = new Map();',
    guard,
    test: 'services/broker/src/backup/point-partitions.test.ts',
  },
  {
    name: 'report-a-freed-cut-as-empty',
    file: 'services/broker/src/backup/participant.ts',
    line: 'if (!request.keepsAll && round.cut) round.cut.partitions = undefined;',
    wrong: 'if (!request.keepsAll && round.cut) round.cut.partitions = [];',
    guard,
    test: 'tests/simulation/backup-rounds/late-release.test.ts',
  },
];
