/**
 * The tiers of the vitest files. `vitest run --mode NAME,NAME` runs these tiers; without a mode, any file can be
 * selected by its path. The release gate runs every tier, and `ci/gates.ts` describes them.
 */
import { join } from 'node:path';
import { repositoryFiles } from './repository-files.ts';

export type Tier =
  | 'quick'
  | 'simulation'
  | 'system'
  | 'compatibility'
  | 'connect'
  | 'site'
  | 'end-to-end'
  | 'connectors'
  | 'slow';

/** A string is the path of a file or a folder. */
type Pattern = string | RegExp;

/** The system tests that `npm test` runs in addition to the unit tests. */
const smoke = [
  'tests/simulation/applications/sample.test.ts',
  'tests/connect/formats/golden.test.ts',
  'tests/deploy/ansible/includes.test.ts',
  'tests/deploy/edits/cases.test.ts',
  'tests/processes/leader-failover.test.ts',
];

const slow = [
  /\.slow\.test\.ts$/,
  'services/broker/src/log/compaction/cleaner.faults.test.ts',
  'tests/chaos/chaos.test.ts',
  'tests/chaos/doctor/doctor.test.ts',
  'tests/chaos/full-disks.test.ts',
  'tests/chaos/sequences.test.ts',
  'tests/console/data-views.test.ts',
  'tests/console/nginx.test.ts',
  'tests/console/page-changes.test.ts',
  'tests/console/share-groups.test.ts',
  'tests/console/two-teams.test.ts',
  'tests/manual/queues.test.ts',
  'tests/package/naru.test.ts',
  'tests/package/package.test.ts',
  'tests/package/release.test.ts',
  'tests/package/toolchains.test.ts',
  'tests/processes/access-under-load.test.ts',
  'tests/processes/cluster-lifecycle.test.ts',
  'tests/processes/config-tools.test.ts',
  'tests/processes/console-tools.test.ts',
  'tests/processes/examples.test.ts',
  'tests/processes/faulty-host.test.ts',
  'tests/processes/foreign-files.test.ts',
  'tests/processes/group-tools.test.ts',
  'tests/processes/handover.test.ts',
  'tests/processes/moves.test.ts',
  'tests/processes/placement-tools.test.ts',
  'tests/processes/replica-verification.test.ts',
  'tests/processes/resource-limits.test.ts',
  'tests/processes/rolling-upgrade.test.ts',
  'tests/processes/share-tools.test.ts',
  'tests/processes/shared-hosts.test.ts',
  'tests/processes/tls-between-nodes.test.ts',
  'tests/processes/tutorials/tutorials.test.ts',
  'tests/processes/waiting.test.ts',
  'tests/simulation/addresses/exchanges.test.ts',
  'tests/simulation/controller/controller-sweep.test.ts',
  'tests/simulation/exhaustive/exhaustive.test.ts',
  'tests/simulation/groups/aged-state.test.ts',
  'tests/simulation/groups/many-groups.test.ts',
  'tests/simulation/groups/migration-sweep.test.ts',
  'tests/simulation/kafka-wire/share-requests.test.ts',
  'tests/simulation/queues/runs.test.ts',
  'tests/simulation/replication/bursts.test.ts',
  'tests/simulation/replication/rebalance.test.ts',
  'tests/simulation/replication/replication-sweep.test.ts',
  'tests/simulation/requests/memory-budget.test.ts',
  'tests/simulation/sdk/narrow-links.test.ts',
  'tests/simulation/sdk/validate-only.test.ts',
  'tests/simulation/storage/interrupted-moves.test.ts',
  'tests/simulation/storage/repair.test.ts',
  'tests/simulation/storage/small-files.test.ts',
  'tests/simulation/swarm/memory.test.ts',
  'tests/simulation/tiering/many-readers.test.ts',
  'tests/streams/backlog.test.ts',
  'tests/streams/call-order.test.ts',
  'tests/streams/changing-input.test.ts',
  'tests/streams/examples.test.ts',
  'tests/streams/interruptions.test.ts',
  'tests/streams/membership.test.ts',
  'tests/streams/simulated-faults.test.ts',
  'tests/streams/table-lookups.test.ts',
  'tests/streams/takeover.test.ts',
];

const simulation = [
  'tests/simulation/',
  'tests/streams/',
  /^services\/.*\.(simulation|faults|property)\.test\.ts$/,
  // Each of these takes about three seconds or more.
  'packages/kafka-protocol/src/messages.test.ts',
  'packages/raft/testing/simulation.test.ts',
  'packages/rpc/src/socket/socket-rpc.test.ts',
  'packages/runtime/src/certificates/stores.test.ts',
  'services/broker/src/controller/core/reassignment.test.ts',
  'services/broker/src/log/compaction/cleaner.test.ts',
  'services/broker/src/log/compaction/removals.test.ts',
  'services/broker/src/log/damage-at-rest.test.ts',
  'services/broker/src/log/lost-files.test.ts',
  'services/broker/src/log/recovery.test.ts',
  'services/broker/src/log/segment/segment-file.test.ts',
  'services/broker/src/replication/slow-hosts/slow-host-monitor.test.ts',
  'services/cli/src/apply/cluster-file.test.ts',
  'services/client/src/producer/linger.test.ts',
  'services/connect/src/converters/protobuf/numbers.test.ts',
  'services/connect/src/converters/round-trip.test.ts',
];

const system = [
  // These need a program or a device of the system, which `npm test` must not.
  /\.system\.test\.ts$/,
  'scripts/ci/ci.test.ts',
  // These start many processes in sequence.
  'packages/service-process/src/full-heap.test.ts',
  'services/broker/src/main.test.ts',
  'services/cli/src/commands/logs.test.ts',
  'services/coordinator/src/main.test.ts',
  'tests/manual/quick-start.test.ts',
  'tests/processes/interrupted-runs.test.ts',
];

/** The shorter files among those that need no other program than PostgreSQL. */
const connect = [
  'tests/connect/database/sql-own-tables.test.ts',
  'tests/connect/http/http.test.ts',
  'tests/connect/oracle/histories.test.ts',
  'tests/connect/tasks/sink.test.ts',
  'tests/connect/tasks/source.test.ts',
  'tests/connect/tasks/user-code.test.ts',
  'tests/connect/worker/rest.test.ts',
  'tests/schema-registry/agreement.test.ts',
  'tests/schema-registry/api.test.ts',
  'tests/schema-registry/serdes.test.ts',
];

/** The first rule that matches a file gives its tier. All other files are quick. */
export const rules: readonly (readonly [Tier, readonly Pattern[]])[] = [
  ['quick', smoke],
  ['slow', slow],
  ['system', system],
  ['simulation', simulation],
  ['compatibility', ['tests/compatibility/']],
  ['connect', connect],
  ['site', ['tests/site/']],
  ['connectors', ['tests/connect/', 'tests/schema-registry/']],
  ['end-to-end', [/^tests\/(?!harness\/|fuzz\/).*\//]],
];

export const testFiles: readonly string[] = repositoryFiles(join(import.meta.dirname, '..')).filter((file) =>
  file.endsWith('.test.ts'),
);

export function matches(file: string, pattern: Pattern): boolean {
  return typeof pattern === 'string' ? file.startsWith(pattern) : pattern.test(file);
}

export function tierOf(file: string): Tier {
  return rules.find(([, patterns]) => patterns.some((pattern) => matches(file, pattern)))?.[0] ?? 'quick';
}

export function filesOfTiers(...tiers: readonly string[]): string[] {
  return testFiles.filter((file) => tiers.includes(tierOf(file)));
}
