/**
 * What `.ci/run --since COMMIT` runs for each part of the repository, in addition to the checks that `selection.ts`
 * finds by itself. A file can belong to several areas. A file that belongs to none selects everything, which is
 * intended for code that all parts use, such as `packages/runtime`.
 */
export interface Area {
  /** Globs of the files of the area. */
  readonly paths: readonly string[];
  /** Globs of test files below `tests/`, without `.test.ts`. They can belong to any tier. */
  readonly tests?: readonly string[];
  /** Names of `selectableStages`. */
  readonly stages?: readonly string[];
}

const broker = 'services/broker/src';
const client = 'services/client/src';
const connect = 'services/connect/src';

export const pageAreas: readonly Area[] = [
  { paths: ['docs/**', '**/*.md'], tests: ['manual/{names,samples}'] },
  { paths: ['README.md'], tests: ['manual/quick-start'] },
  { paths: ['docs/releases/**', 'CHANGELOG.md'], tests: ['compatibility/releases'] },
  {
    paths: ['docs/reference/**', 'docs/internals/invariants.md'],
    tests: ['compatibility/interfaces'],
    stages: ['static'],
  },
  { paths: ['docs/operations/{ansible,kubernetes*}.md'], stages: ['deploy'] },
  { paths: ['docs/operations/kubernetes*.md', 'docs/connect/deployment.md'], tests: ['deploy/kubernetes/manual'] },
];

export const codeAreas: readonly Area[] = [
  {
    paths: [`${broker}/replication/**`],
    tests: ['simulation/replication/*', 'simulation/storage/{removal,repair}', 'processes/rolling-upgrade'],
    stages: ['seeds', 'exhaustive'],
  },
  {
    paths: [`${broker}/replication/{removal/**,checked-clock.ts,core/cleanup-terms.ts}`],
    tests: ['simulation/space/*', 'processes/shared-hosts'],
    stages: ['damage'],
  },
  {
    paths: [`${broker}/log/**`],
    tests: [
      'simulation/{storage,space}/*',
      'compatibility/{data-format-1,formats/*}',
      'processes/{disks,lost-files,foreign-files}',
    ],
    stages: ['seeds', 'exhaustive', 'damage'],
  },
  {
    paths: [`${broker}/log/directories/space-*`, 'services/coordinator/src/disk-reserve.ts'],
    tests: ['chaos/{full-disks,reserve}', 'simulation/space/refused-appends'],
  },
  {
    paths: [`${broker}/{controller,metadata}/**`],
    tests: ['simulation/{controller,procedures,replication}/*', 'processes/{replaced-broker,rolling-upgrade}'],
    stages: ['seeds', 'exhaustive'],
  },
  {
    paths: ['packages/{raft,coordinator-client}/src/**', 'services/coordinator/src/**', `${broker}/restore/**`],
    tests: [
      'simulation/{coordinators,space}/*',
      'processes/{coordinator-*,rolling-upgrade}',
      'compatibility/formats/*',
    ],
    stages: ['seeds', 'damage'],
  },
  {
    paths: [`${broker}/{groups,state-topics}/**`, `${client}/consumer/**`],
    tests: ['simulation/groups/*', 'simulation/kafka-wire/{*groups,migration}', 'processes/group-tools'],
    stages: ['seeds'],
  },
  {
    paths: [`${broker}/{transactions,state-topics,log/transactions,log/producers}/**`, `${client}/producer/**`],
    tests: ['simulation/**/*{transaction,marker,idempoten}*', 'simulation/transactions/*', 'processes/exactly-once'],
    stages: ['seeds'],
  },
  {
    paths: [`${broker}/**/share*/**`, `${client}/worker/**`],
    tests: ['simulation/{queues/*,sdk/worker}', '**/share-*', 'manual/queues', 'compatibility/programs'],
    stages: ['queue-seeds', 'queue-chaos'],
  },
  {
    paths: [`${broker}/{backup,restore/points,replication/tiering}/**`, 'services/cli/src/backup/**'],
    tests: ['simulation/{backup-rounds,restore,tiering}/*', 'compatibility/backups/*'],
    stages: ['backup-seeds', 'backup-chaos'],
  },
  {
    paths: [`${broker}/{requests,listeners}/**`, 'packages/kafka-protocol/src/**'],
    tests: ['simulation/{requests,kafka-wire,access}/*', 'processes/request-limits'],
    stages: ['seeds', 'conformance'],
  },
  {
    paths: [`${broker}/{security,listeners}/**`],
    tests: ['simulation/access/*', 'processes/{*authentication,tls*,secure-cluster,secrets,acl-tools}'],
  },
  {
    paths: [`${broker}/{observability,operations}/**`],
    tests: ['simulation/conditions/*', 'processes/{metrics,operations}'],
    stages: ['compatibility'],
  },
  {
    paths: [`${client}/**`],
    tests: ['simulation/{sdk,addresses}/*', 'package/arm64.slow', 'manual/{names,samples}'],
    stages: ['compatibility', 'docs'],
  },
  {
    paths: ['services/streams/src/**', 'tests/streams/**'],
    tests: ['streams/*', 'compatibility/programs'],
    stages: ['docs'],
  },
  {
    paths: [`${connect}/**`, 'services/schema-registry/src/**'],
    tests: ['connect/formats/*', '*/oracle/*', 'compatibility/programs'],
    stages: ['docs'],
  },
  { paths: [`${connect}/!(connectors|converters|data|transforms)/**`], tests: ['connect/{tasks,worker,verify}/*'] },
  { paths: [`${connect}/connectors/{sql,postgres}/**`], tests: ['connect/database/*'] },
  { paths: [`${connect}/connectors/{bulk,redis,search}/**`], tests: ['connect/{stores/*,oracle/parquet}'] },
  { paths: [`${connect}/connectors/{file,http}/**`], tests: ['connect/{tasks/files,http/*}'] },
  { paths: [`${connect}/connectors/mirror/**`], tests: ['connect/mirror/*'] },
  { paths: ['services/schema-registry/src/**', 'tests/schema-registry/**'], tests: ['schema-registry/*'] },
  {
    paths: ['services/console/src/**', `${broker}/console/**`, 'tests/console/**'],
    tests: ['console/*'],
  },
  {
    paths: ['services/cli/**', 'bin/**'],
    tests: ['processes/*', 'manual/quick-start'],
    stages: ['compatibility'],
  },
  { paths: ['services/cli/src/**/doctor/**'], tests: ['chaos/doctor/*'] },
  { paths: ['examples/**', 'services/testing/**'], tests: ['**/examples', 'package/naru'], stages: ['docs'] },
  { paths: ['deploy/**', 'tests/deploy/**'], tests: ['deploy/**/*'], stages: ['deploy'] },
  { paths: ['site/**', 'tests/site/**', 'typedoc.json'], stages: ['site'] },
  { paths: ['.github/**'], stages: ['workflows'] },
  { paths: ['scripts/release/**', '.npmrc'], tests: ['package/{release,trial-release.slow}'] },
  { paths: ['tests/simulation/**'], stages: ['seeds', 'exhaustive'] },
  { paths: ['tests/simulation/damage/**'], stages: ['damage'] },
  { paths: ['tests/chaos/**'], stages: ['chaos'] },
  { paths: ['tests/conformance/**'], stages: ['conformance'] },
  { paths: ['tests/compatibility/**'], stages: ['compatibility'] },
  { paths: ['tests/fuzz/**'], tests: ['fuzz/*'] },
  // The static checks and the tests that import these files cover them.
  { paths: ['bench/**', 'scripts/{tidy,generate}/**', 'tests/{connect,processes,manual,package}/**/*.ts'] },
];
