/**
 * The stages of the gates. Every stage has fixed seeds, cases, suites or cells, so a busy machine takes longer but
 * tests the same. `exploration.ts` has the searches with new inputs.
 */
import { filesOfTiers, type Tier } from '../test-tiers.ts';
import { deployChecks, faults, java, kubernetes, programsOfTests } from './programs.ts';

export interface Stage {
  readonly name: string;
  /** What the stage tests, for `--list`. */
  readonly description: string;
  /** A shell command, which runs in the root of the repository. */
  readonly command: string;
  /** The vitest files that the command runs. */
  readonly files?: readonly string[];
  /** The name of the search of which this stage is a turn. */
  readonly search?: string;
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

/** The ignored folder for results, JUnit reports and the logs of failed stages. */
export const reportsFolder = '.ci/reports';

/** A stage in the background may have to wait for all other stages, which its time limit must allow. */
function inBackground(name: string, description: string, command: string, minutesMax: number): Stage {
  return { name, description, command, runs: 'background', minutesMax: minutesMax + 60 };
}

function chaos(name: string, description: string, selection: string, minutesMax = 6): Stage {
  return {
    name,
    description,
    command: `npm run chaos -- ${selection} --seed 1 --out ${reportsFolder}/${name}`,
    minutesMax,
    programs: faults,
  };
}

/** Runs the files of a tier, or those in one folder. */
function tier(name: Tier, description: string, minutesMax: number, folder = ''): Stage {
  const files = filesOfTiers(name).filter((file) => file.startsWith(folder));
  // The searches try the other versions.
  const versions = files.some((file) => file.startsWith('tests/connect/')) ? 'NARU_POSTGRES_VERSIONS=15 ' : '';
  const command = `${versions}npx vitest run --mode ${name} ${folder}`.trim();
  return { name, description, command, files, minutesMax, programs: programsOfTests(files) };
}

/** The slow tier has a stage for each folder, so that an interruption loses less. */
const slowFolders = new Set(filesOfTiers('slow').flatMap((file) => /^(?:tests\/)?[^/]+\/?/.exec(file) ?? []));

/** The stages of both gates. */
const common: readonly Stage[] = [
  {
    name: 'static',
    description: 'Types, lint, formatting and generated files',
    command: 'npm run check',
    minutesMax: 5,
  },
  { ...tier('quick', 'Unit tests', 12), name: 'tests', command: 'npm test', programs: [] },
  {
    ...tier('simulation', 'Scenarios on simulated clusters, and the slower unit and property tests', 20),
    programs: [],
  },
  {
    ...tier('system', 'The quick start, and the unit tests that need a program or a device', 10),
    programs: ['openssl', 'logrotate', ...faults],
  },
  {
    name: 'conformance',
    description: "kcat, KafkaJS and Java's client, also with TLS and SASL",
    command: 'npm run test:conformance -- --short',
    minutesMax: 12,
    programs: ['kcat', ...java],
  },
  chaos('chaos', 'Real processes with a killed leader, a power failure and killed members of a group', '--short'),
  { ...tier('compatibility', 'The interfaces of the base release, and the data of every release', 15), runs: 'paired' },
  {
    ...tier('connect', 'Tasks, REST APIs, and the tables that connectors create in PostgreSQL', 12),
    programs: ['pg_ctlcluster'],
    runs: 'paired',
  },
  { ...tier('site', 'The manual as a website: its links, search and diagrams in Chromium', 15), runs: 'paired' },
];

const seeds = (count: number): Stage =>
  inBackground('seeds', 'Random faults in the simulation', `npm run sim -- --seeds ${count} --from 1`, count);

const pullRequest: readonly Stage[] = [...common, seeds(8)];

/** These stages run for a release, and for a change of their areas. */
const ofAreas: readonly Stage[] = [
  {
    name: 'workflows',
    description: 'The files of the workflows, with actionlint',
    command: 'node scripts/ci/check-workflows.ts',
    minutesMax: 2,
    programs: ['actionlint'],
  },
  tier('end-to-end', 'Commands on real processes, the samples in the manual, and the console in Chromium', 30),
  {
    name: 'deploy',
    description: 'The deployment tests that need no hosts',
    command: 'npm run test:deploy -- --short',
    minutesMax: 10,
    programs: deployChecks,
    runs: 'paired',
  },
  inBackground('damage', 'Every pair of file type and damage', 'npm run sim:damage -- --covering --seed 1', 10),
  inBackground('docs', 'Every public name has documentation', 'npm run docs -- --emit none', 5),
  inBackground('exhaustive', 'Every order of events for one partition', 'npm run sim:exhaustive', 30),
];

const release: readonly Stage[] = [
  ...common,
  ...ofAreas,
  tier('connectors', 'Connectors against their servers, and the registry with third-party clients', 90),
  ...Array.from(slowFolders, (folder) => ({
    ...tier('slow', `The slowest files of ${folder}`, 90, folder),
    name: `slow-${folder.replace(/^tests\/|\/$/g, '')}`,
  })),
  {
    name: 'administration',
    description: 'Generated requests and batches, and the batches of two Go libraries, compared with Kafka',
    command: 'npm run test:conformance -- --only administration,batches',
    minutesMax: 20,
    programs: ['go', 'kcat', ...java],
  },
  {
    name: 'failovers',
    description: "aiokafka, kafka-go, sarama, Java 2.5.0 and Java's ordered share consumer while brokers fail",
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
  {
    name: 'mutants-all',
    description: 'Planted bugs, which the tests must detect',
    command: 'npm run sim:mutants',
    minutesMax: 90,
  },
  seeds(60),
  inBackground('service', 'Every fault of one simulated host', 'npm run sim:service -- --seeds 57 --from 1', 30),
];

export const gates: Readonly<Record<'pull-request' | 'release', readonly Stage[]>> = {
  'pull-request': pullRequest,
  release,
};

/** The stages from which `--since` selects. */
export const selectableStages: readonly Stage[] = [
  ...pullRequest,
  ...ofAreas,
  inBackground('backup-seeds', 'Simulated faults with a backup', 'npm run sim -- --from 3000000001 --seeds 16', 10),
  inBackground('queue-seeds', 'Simulated faults with a share group', 'npm run sim -- --from 2000000001 --seeds 16', 10),
  chaos('backup-chaos', 'A backup during power failures', '--once --cell backup/power-loss'),
  chaos('queue-chaos', 'A queue whose leader is killed', '--once --cell queue/kill-leader'),
];
