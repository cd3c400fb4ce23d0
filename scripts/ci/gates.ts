/**
 * The stages of the gates. Every stage runs a fixed number of seeds, cases, suites or cells, so a busy machine takes
 * longer but tests the same. `scripts/test-tiers.ts` assigns the vitest files to their tiers.
 */
import { arm64, connectServers, deployChecks, faults, java, kubernetes } from './programs.ts';

export interface Stage {
  readonly name: string;
  /** What the stage tests, for `--list`. */
  readonly description: string;
  /** A shell command, which runs in the root of the repository. */
  readonly command: string;
  /** A stage that runs longer is considered hung. It is killed and fails. */
  readonly minutesMax: number;
  /** The programs that are installed for the stage. `expected-skips.ts` says when a test may be skipped. */
  readonly programs?: readonly string[];
  /**
   * The default is `alone`. A `paired` stage leaves about one core idle and does not judge response times; such stages
   * run last, two at a time. A `background` stage does not depend on real time, and uses what the others leave idle.
   */
  readonly runs?: 'alone' | 'paired' | 'background';
}

/** The ignored folder for JUnit reports and for the logs of failed stages. */
export const reportsFolder = '.ci/reports';

/** A stage in the background may have to wait for all other stages, which its time limit must allow. */
function inBackground(name: string, description: string, command: string, minutesMax: number): Stage {
  return { name, description, command, runs: 'background', minutesMax: minutesMax + 60 };
}

function chaos(name: string, description: string, selection: string, minutesMax = 6): Stage {
  return {
    name,
    description,
    command: `npm run chaos -- ${selection} --out ${reportsFolder}/${name}`,
    minutesMax,
    programs: faults,
  };
}

const pullRequest: readonly Stage[] = [
  {
    name: 'static',
    description: 'Types, lint, formatting and generated files',
    command: 'npm run check',
    minutesMax: 5,
  },
  { name: 'tests', description: 'The quick tier: unit and property tests', command: 'npm test', minutesMax: 12 },
  {
    name: 'simulation',
    description: 'Scenarios on simulated clusters',
    command: 'npm run test:simulation',
    minutesMax: 20,
  },
  {
    name: 'system',
    description: 'The quick start, and the unit tests that need a program or a device',
    command: 'npm run test:end-to-end -- manual/quick-start packages/ services/ scripts/',
    minutesMax: 10,
    programs: ['openssl', ...faults],
  },
  {
    name: 'conformance',
    description: "kcat, KafkaJS and Java's client, also with TLS and SASL",
    command: 'npm run test:conformance -- --short',
    minutesMax: 12,
    programs: ['kcat', ...java],
  },
  chaos('chaos', 'Real processes with a killed leader, a power failure and killed members of a group', '--short'),
  {
    name: 'compatibility',
    description: 'The interfaces, programs and data of every release',
    command: "npm run test:compatibility -- --exclude 'tests/compatibility/comparison/*/*'",
    minutesMax: 15,
    programs: ['pg_ctlcluster'],
    runs: 'paired',
  },
  {
    name: 'connect',
    description: 'Tasks, REST APIs, commands, and the tables and publications that connectors create in PostgreSQL',
    // The shorter files among those that need no other program than PostgreSQL.
    command:
      'NARU_POSTGRES_VERSIONS=15 npm run test:connect -- sql-own-tables later-tables unselected-tables tasks/sink tasks/source tasks/user-code worker/rest worker/commands http/http registry/api registry/serdes registry/agreement verify/clusters',
    minutesMax: 12,
    programs: ['pg_ctlcluster'],
    runs: 'paired',
  },
  {
    name: 'arm64',
    description: 'The SDK and the codecs on two emulated processors',
    command: 'npm run test:slow -- package/arm64',
    minutesMax: 10,
    programs: arm64,
    runs: 'paired',
  },
  // From 20 seeds on, a sweep also applies statistical checks, which a sample this small could fail by chance.
  inBackground('seeds', 'Random faults in the simulation', 'npm run sim -- --seeds 8 --from code', 5),
  inBackground(
    'service',
    'Pauses and latencies while one simulated host is bad',
    'npm run sim:service -- --seeds 4 --from code',
    5,
  ),
  inBackground(
    'damage',
    'Damaged files: past failures, and every pair of file type and damage',
    'npm run sim:damage -- --covering --seed code',
    10,
  ),
];

/** These stages run for a release, and for a change of their areas. */
const ofAreas: readonly Stage[] = [
  {
    name: 'workflows',
    description: 'The files of the workflows, with actionlint',
    command: 'node scripts/ci/check-workflows.ts',
    minutesMax: 2,
    programs: ['actionlint'],
  },
  {
    name: 'end-to-end',
    description: 'Commands on real processes, the samples in the manual, and the console in Chromium',
    command: 'npm run test:end-to-end',
    minutesMax: 20,
    programs: ['chromium', 'openssl', 'kubectl', ...faults],
  },
  {
    name: 'oracles',
    description: "Generated values and histories, which PostgreSQL and Java's libraries judge",
    command:
      "NARU_POSTGRES_VERSIONS=15 npm run test:connect -- oracle/values oracle/histories oracle/java -t '^(?!.*other databases)'",
    minutesMax: 10,
    programs: ['pg_ctlcluster', ...java],
  },
  {
    name: 'comparison',
    description: 'Generated inputs, compared with earlier releases',
    command: 'npx vitest run tests/compatibility/comparison',
    minutesMax: 45,
    programs: ['pg_ctlcluster'],
  },
  {
    name: 'deploy',
    description: 'The deployment tests that need no hosts',
    command: 'npm run test:deploy -- --short',
    minutesMax: 10,
    programs: deployChecks,
    runs: 'paired',
  },
  inBackground('docs', 'Every public name has documentation', 'npm run docs -- --emit none', 5),
  inBackground('kept-seeds', 'The seeds that have found a fault', 'npm run sim -- --kept', 15),
];

const release: readonly Stage[] = [
  ...pullRequest,
  ...ofAreas,
  {
    name: 'slow',
    description: 'Packages, the rolling upgrade, suddenly full disks, backup, tiering and the lives of databases',
    command:
      'npm run test:slow -- tests/package/ rolling-upgrade frozen-node refused-appends backup tier restore/move connect/lives/',
    minutesMax: 45,
    programs: ['chromium', 'kcat', ...arm64, ...connectServers, ...faults],
  },
  {
    name: 'applications',
    description: 'Streams with several instances, scheduled records, and SQL connectors during migrations',
    command:
      'NARU_POSTGRES_VERSIONS=15 npm run test:slow -- several-instances changing-input properties/distributed schedul capture-locks sql-gaps',
    minutesMax: 25,
    programs: ['chromium', 'kcat', 'pg_ctlcluster'],
  },
  {
    name: 'hosted-databases',
    description: 'SQL connectors behind a pooler, and the rows that a repair deletes',
    command: 'npm run test:connect -- pooler sql-deletions',
    minutesMax: 10,
    programs: connectServers,
    runs: 'paired',
  },
  {
    name: 'aged',
    description: 'A tenth of the aged cluster, clients that fill the heap, and restarts on a full XFS disk',
    command:
      'npm run test:slow -- tests/aged/ full-disks -t ' +
      "'an aged cluster|producers, groups and|sixty job|of offsets in small|restart on xfs'",
    minutesMax: 20,
    programs: faults,
  },
  {
    name: 'administration',
    description: 'Generated requests and batches, and the batches of two Go libraries, compared with Kafka',
    command: 'npm run test:conformance -- --only administration,batches',
    minutesMax: 20,
    programs: ['go', 'kcat', ...java],
  },
  {
    name: 'failovers',
    description: 'aiokafka, kafka-go, sarama and Java 2.5.0 while their leader and their coordinator are killed',
    command: 'npm run test:conformance -- --only failover',
    minutesMax: 20,
    programs: ['go', ...java],
  },
  chaos(
    'bad-host-chaos',
    'A power failure and a replaced disk while a host is set aside',
    '--once --cell light/set-aside-power-loss',
  ),
  chaos('more-chaos', 'Cells with queues, Streams, the backup, ext4, XFS and the controls', '--runs 17', 25),
  {
    name: 'kubernetes',
    description: 'The installation on a real Kubernetes, and a rollout behind a drained machine',
    command: 'npm run test:deploy -- kubernetes-install',
    minutesMax: 25,
    programs: kubernetes,
  },
  {
    name: 'aws',
    description: 'The playbooks for AWS against a mock, with the newest Ansible',
    command: 'npm run test:deploy -- aws-newest-ansible',
    minutesMax: 20,
    programs: [...deployChecks, 'ssh'],
    runs: 'paired',
  },
  inBackground(
    'more-service',
    'Every fault of one simulated host',
    'npm run sim:service -- --seeds 57 --from code',
    30,
  ),
  inBackground('more-seeds', 'Further random faults in the simulation', 'npm run sim -- --seeds 400 --from code', 120),
];

/** On two cores, the first gate may take 15 minutes and the second 90. What does not fit moves to the next level. */
export const gates: Readonly<Record<'pull-request' | 'release', readonly Stage[]>> = {
  'pull-request': pullRequest,
  release,
};

/** The stages from which `--since` selects. */
export const selectableStages: readonly Stage[] = [
  ...pullRequest,
  ...ofAreas,
  inBackground('exhaustive', 'Every order of events for one partition', 'npm run sim:exhaustive', 30),
  inBackground('backup-seeds', 'Simulated faults with a backup', 'npm run sim -- --from 3000000001 --seeds 16', 10),
  inBackground('queue-seeds', 'Simulated faults with a share group', 'npm run sim -- --from 2000000001 --seeds 16', 10),
  chaos('backup-chaos', 'A backup during power failures', '--once --cell backup/power-loss'),
  chaos('queue-chaos', 'A queue whose leader is killed', '--once --cell queue/kill-leader'),
];
