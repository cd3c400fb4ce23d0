/**
 * The stages of the gates. Every stage runs a fixed number of seeds, cases, suites or cells, so a busy machine takes
 * longer but tests the same. `scripts/test-tiers.ts` assigns the vitest files to their tiers.
 */
import { arm64, connectServers, deployChecks, faults, java } from './programs.ts';

export interface Stage {
  readonly name: string;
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
function inBackground(name: string, command: string, minutesMax: number): Stage {
  return { name, command, runs: 'background', minutesMax: minutesMax + 60 };
}

function chaos(name: string, selection: string, minutesMax = 6): Stage {
  return {
    name,
    command: `npm run chaos -- ${selection} --out ${reportsFolder}/${name}`,
    minutesMax,
    programs: faults,
  };
}

const pullRequest: readonly Stage[] = [
  { name: 'static', command: 'npm run check', minutesMax: 5 },
  { name: 'tests', command: 'npm test', minutesMax: 12 },
  { name: 'simulation', command: 'npm run test:simulation', minutesMax: 20 },
  {
    name: 'system',
    command: 'npm run test:end-to-end -- manual/quick-start packages/ services/ scripts/',
    minutesMax: 10,
    programs: ['openssl', ...faults],
  },
  { name: 'conformance', command: 'npm run test:conformance -- --short', minutesMax: 12, programs: ['kcat', ...java] },
  chaos('chaos', '--short'),
  {
    name: 'compatibility',
    command: "npm run test:compatibility -- --exclude 'tests/compatibility/comparison/*/*'",
    minutesMax: 15,
    programs: ['pg_ctlcluster'],
    runs: 'paired',
  },
  {
    name: 'connect',
    // The shorter files among those that need no other program than PostgreSQL.
    command:
      'NARU_POSTGRES_VERSIONS=15 npm run test:connect -- sql-own-tables later-tables unselected-tables tasks/sink tasks/source tasks/user-code worker/rest worker/commands http/http registry/api registry/serdes registry/agreement verify/clusters',
    minutesMax: 12,
    programs: ['pg_ctlcluster'],
    runs: 'paired',
  },
  { name: 'arm64', command: 'npm run test:slow -- package/arm64', minutesMax: 10, programs: arm64, runs: 'paired' },
  // From 20 seeds on, a sweep also applies statistical checks, which a sample this small could fail by chance.
  inBackground('seeds', 'npm run sim -- --seeds 8 --from code', 5),
  inBackground('damage', 'npm run sim:damage -- --covering --seed code', 10),
];

/** These stages run for a release, and for a change of their areas. */
const ofAreas: readonly Stage[] = [
  { name: 'workflows', command: 'node scripts/ci/check-workflows.ts', minutesMax: 2, programs: ['actionlint'] },
  {
    name: 'end-to-end',
    command: 'npm run test:end-to-end',
    minutesMax: 20,
    programs: ['chromium', 'openssl', 'kubectl', ...faults],
  },
  {
    name: 'oracles',
    command:
      "NARU_POSTGRES_VERSIONS=15 npm run test:connect -- oracle/values oracle/histories oracle/java -t '^(?!.*other databases)'",
    minutesMax: 10,
    programs: ['pg_ctlcluster', ...java],
  },
  {
    name: 'comparison',
    command: 'npx vitest run tests/compatibility/comparison',
    minutesMax: 45,
    programs: ['pg_ctlcluster'],
  },
  { name: 'deploy', command: 'npm run test:deploy -- --short', minutesMax: 10, programs: deployChecks, runs: 'paired' },
  // Fails if a public name of the SDK has no documentation.
  inBackground('docs', 'npm run docs -- --emit none', 5),
  inBackground('kept-seeds', 'npm run sim -- --kept', 15),
];

const release: readonly Stage[] = [
  ...pullRequest,
  ...ofAreas,
  {
    name: 'slow',
    command:
      'npm run test:slow -- tests/package/ rolling-upgrade frozen-node refused-appends backup tier restore/move connect/lives/',
    minutesMax: 45,
    programs: ['chromium', 'kcat', ...arm64, ...connectServers, ...faults],
  },
  {
    name: 'applications',
    command:
      'NARU_POSTGRES_VERSIONS=15 npm run test:slow -- several-instances properties/distributed schedul capture-locks sql-gaps',
    minutesMax: 25,
    programs: ['chromium', 'kcat', 'pg_ctlcluster'],
  },
  {
    name: 'hosted-databases',
    command: 'npm run test:connect -- pooler sql-deletions',
    minutesMax: 10,
    programs: connectServers,
    runs: 'paired',
  },
  {
    name: 'aged',
    // A tenth of the aged cluster, and one case from each of the other two files.
    command: "npm run test:slow -- tests/aged/ full-disks -t 'an aged cluster|producers, groups and|restart on xfs'",
    minutesMax: 20,
    programs: faults,
  },
  {
    name: 'administration',
    command: 'npm run test:conformance -- --only administration,batches',
    minutesMax: 20,
    programs: ['go', 'kcat', ...java],
  },
  // These cells include queues, Streams, the backup, ext4, XFS and the controls.
  chaos('more-chaos', '--runs 17', 25),
  {
    name: 'aws',
    command: 'npm run test:deploy -- aws-newest-ansible',
    minutesMax: 20,
    programs: [...deployChecks, 'ssh'],
    runs: 'paired',
  },
  inBackground('more-seeds', 'npm run sim -- --seeds 400 --from code', 120),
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
  inBackground('exhaustive', 'npm run sim:exhaustive', 30),
  inBackground('backup-seeds', 'npm run sim -- --from 3000000001 --seeds 16', 10),
  inBackground('queue-seeds', 'npm run sim -- --from 2000000001 --seeds 16', 10),
  chaos('backup-chaos', '--once --cell backup/power-loss'),
  chaos('queue-chaos', '--once --cell queue/kill-leader'),
];
