import { matchesGlob } from 'node:path';

/**
 * The tiers of the vitest files. `vitest run --mode NAME` runs one tier; without a mode, any file can be selected by
 * its path. Every test file belongs to exactly one tier, which `test-tiers.test.ts` verifies.
 */
export interface Tier {
  /** The npm script that runs the tier. */
  readonly script: string;
  readonly include: readonly string[];
  readonly exclude: readonly string[];
}

/** The system tests that `npm test` runs in addition to the unit tests. */
const smoke = [
  'tests/simulation/applications/applications.test.ts',
  'tests/streams/golden.test.ts',
  'tests/connect/formats/golden.test.ts',
  'tests/compatibility/formats/formats.test.ts',
  'tests/processes/leader-failover.test.ts',
];

/** Exploration runs these files. The release gate and `.ci/run --since` select some of them. */
const slow = [
  'tests/**/*.slow.test.ts',
  'tests/simulation/exhaustive/exhaustive.test.ts',
  'tests/simulation/kafka-wire/share-requests.test.ts',
  'tests/simulation/queues/runs.test.ts',
  'tests/simulation/storage/interrupted-moves.test.ts',
  'tests/simulation/storage/small-files.test.ts',
  'tests/simulation/controller/controller-sweep.test.ts',
  'tests/simulation/replication/replication-sweep.test.ts',
  'tests/simulation/swarm/memory.test.ts',
  'services/broker/src/log/compaction/cleaner.faults.test.ts',
  'tests/console/data-views.test.ts',
  'tests/console/nginx.test.ts',
  'tests/console/page-changes.test.ts',
  'tests/console/two-teams.test.ts',
  'tests/manual/queues.test.ts',
  'tests/package/package.test.ts',
  'tests/package/release.test.ts',
  'tests/processes/tutorials/tutorials.test.ts',
  'tests/processes/access-under-load.test.ts',
  'tests/processes/config-tools.test.ts',
  'tests/processes/handover.test.ts',
  'tests/processes/placement-tools.test.ts',
  'tests/processes/replica-verification.test.ts',
  'tests/streams/takeover.test.ts',
  'tests/chaos/chaos.test.ts',
  'tests/chaos/doctor/doctor.test.ts',
  'tests/processes/moves.test.ts',
  'tests/chaos/sequences.test.ts',
  'tests/package/naru.test.ts',
  'tests/package/toolchains.test.ts',
  'tests/processes/cluster-lifecycle.test.ts',
  'tests/processes/console-tools.test.ts',
  'tests/processes/examples.test.ts',
  'tests/processes/faulty-host.test.ts',
  'tests/processes/foreign-files.test.ts',
  'tests/chaos/full-disks.test.ts',
  'tests/processes/shared-hosts.test.ts',
  'tests/processes/group-tools.test.ts',
  'tests/processes/resource-limits.test.ts',
  'tests/processes/share-tools.test.ts',
  'tests/console/share-groups.test.ts',
  'tests/processes/tls-between-nodes.test.ts',
  'tests/processes/waiting.test.ts',
  'tests/processes/rolling-upgrade.test.ts',
  'tests/simulation/groups/migration-sweep.test.ts',
  'tests/streams/simulated-faults.test.ts',
];

const longBesideCode = [
  'services/**/*.{simulation,faults}.test.ts',
  // Each of these takes more than six seconds.
  'packages/kafka-protocol/src/messages.test.ts',
  'packages/rpc/src/socket/socket-rpc.test.ts',
  'services/broker/src/log/damage-at-rest.test.ts',
];
const processesBesideCode = [
  // These need a program or a device of the system, which `npm test` must not.
  '{packages,services,scripts}/**/*.system.test.ts',
  'scripts/ci/{ci,code-hash}.test.ts',
  // These start many processes in sequence.
  'services/{broker,coordinator}/src/main.test.ts',
];

export const tiers: Readonly<Record<string, Tier>> = {
  quick: {
    script: 'test',
    include: ['{packages,services,scripts,bench,tests/harness,tests/fuzz}/**/*.test.ts', 'tests/*.test.ts', ...smoke],
    exclude: [...longBesideCode, ...processesBesideCode],
  },
  simulation: {
    script: 'test:simulation',
    include: ['tests/{simulation,streams}/**/*.test.ts', ...longBesideCode],
    exclude: [...smoke, ...slow],
  },
  'end-to-end': {
    script: 'test:end-to-end',
    include: ['tests/{processes,console,package,manual,chaos,conformance,deploy}/**/*.test.ts', ...processesBesideCode],
    exclude: [...smoke, ...slow],
  },
  // The script selects the whole folder, so it also repeats the short test of the data formats.
  compatibility: { script: 'test:compatibility', include: ['tests/compatibility/**/*.test.ts'], exclude: smoke },
  // Workers and registries as processes, and connectors against their real servers.
  connect: {
    script: 'test:connect',
    include: ['tests/{connect,schema-registry}/**/*.test.ts'],
    exclude: [...smoke, ...slow],
  },
  slow: { script: 'test:slow', include: slow, exclude: [] },
};

export function tiersOf(file: string): string[] {
  const matches = (patterns: readonly string[]): boolean => patterns.some((pattern) => matchesGlob(file, pattern));
  return Object.entries(tiers).flatMap(([name, { include, exclude }]) =>
    matches(include) && !matches(exclude) ? [name] : [],
  );
}
