/**
 * The stages of CI. Every stage runs a fixed number of seeds, cases, suites or cells, so a busy machine takes longer
 * but tests the same. `scripts/test-tiers.ts` assigns the vitest files to their tiers.
 */
export interface Stage {
  readonly name: string;
  /** A shell command, which runs in the root of the repository. */
  readonly command: string;
  /** A stage or shard that runs longer is considered hung. It is killed and fails. */
  readonly minutesMax: number;
  /** The programs that `.ci/setup` installs for the stage. `expected-skips.ts` says when a test may be skipped. */
  readonly programs?: readonly string[];
  /**
   * The default is `alone`. A `paired` stage leaves about one core idle and does not judge response times; such stages
   * run last, two at a time. A `background` stage does not depend on real time, and uses what the others leave idle.
   */
  readonly runs?: 'alone' | 'paired' | 'background';
  /** The command records the result of each of its checks, so no result is recorded for the stage. */
  readonly isSweep?: boolean;
  /** The recorded result stays valid when only pages change. */
  readonly ignoresPages?: boolean;
  /** The command is an npm script that accepts `--shard`. The result of each shard is recorded. */
  readonly shardsCount?: number;
  /** Set by `shardsOf`. It replaces `{shard}` in the command. */
  readonly shard?: number;
}

/** The runs that a stage consists of. */
export function shardsOf({ shardsCount, ...stage }: Stage): Stage[] {
  if (shardsCount === undefined) return [stage];
  const command = stage.command.includes(' -- ') ? stage.command : `${stage.command} --`;
  return Array.from({ length: shardsCount }, (_, index) => ({
    ...stage,
    shard: index + 1,
    command: `${command} --shard {shard}/${shardsCount}`.replaceAll('{shard}', String(index + 1)),
  }));
}

/** The name of a run in the output and in the names of its reports. */
export function titleOf({ name, shard }: Stage): string {
  return shard === undefined ? name : `${name}-${shard}`;
}

/** The ignored folder for JUnit reports and for the logs of failed stages. */
export const reportsFolder = '.ci/reports';

/** The Debian package of each program whose name differs from the name of the package. */
export const debianPackages: Readonly<Record<string, string>> = {
  'ansible-playbook': 'ansible-core',
  cc: 'gcc',
  etcd: 'etcd-server',
  go: 'golang-go',
  ip: 'iproute2',
  javac: 'default-jdk-headless',
  kubectl: 'kubernetes-client',
  mariadbd: 'mariadb-server',
  'mkfs.ext4': 'e2fsprogs',
  mvn: 'maven',
  pg_ctlcluster: 'postgresql',
  pgrep: 'procps',
  promtool: 'prometheus',
  ssh: 'openssh-client',
  'systemd-analyze': 'systemd',
  'systemd-nspawn': 'systemd-container',
};

const java = ['javac', 'mvn'];
const faults = ['cc', 'ip', 'mkfs.ext4'];
const connectServers = ['pg_ctlcluster', 'mariadbd', 'redis-server', 'openssl', ...java];
const deployChecks = [
  'ansible-playbook',
  'ansible-lint',
  'yamllint',
  'shellcheck',
  'systemd-analyze',
  'kubectl',
  'promtool',
  'ip',
];
const deployHosts = ['systemd-nspawn', 'mmdebstrap', 'ssh', 'pgrep', 'kcat', 'curl', 'buildah', 'podman', 'crun'];

/** The programs that test files need, by their paths. */
export function programsOfTests(files: readonly string[]): string[] {
  const needs: readonly (readonly [RegExp, readonly string[]])[] = [
    [/^tests\/console\//, ['chromium', 'nginx']],
    [/^tests\/(connect|schema-registry)\//, connectServers],
    [/^tests\/compatibility\//, ['pg_ctlcluster']],
    [/^tests\/(processes|chaos|deploy)\/|\.system\./, ['openssl', 'kubectl', ...faults]],
    [/^tests\/streams\//, java],
  ];
  return needs.flatMap(([pattern, programs]) => (files.some((file) => pattern.test(file)) ? programs : []));
}

/** The number of seeds, derived from the code, that a release must have passed. */
export const releaseSeedsCount = 1_000;

function sweep(name: string, command: string, minutesMax: number): Stage {
  return { name, command, minutesMax, isSweep: true };
}

/** A stage in the background may have to wait for all other stages, which its time limit must allow. */
function inBackground(stage: Stage): Stage {
  return { ...stage, runs: 'background', minutesMax: stage.minutesMax + 60 };
}

const chaos = `npm run chaos -- --out ${reportsFolder}/chaos`;
const keptSeeds = sweep('kept-seeds', 'npm run sim -- --kept --resume', 30);
const exhaustive = sweep('exhaustive', 'npm run sim:exhaustive -- --resume', 30);

/** The first part of `npm test`. */
export const staticStage: Stage = { name: 'static', command: 'npm run check', minutesMax: 5 };

/** The stages that `--since` can select in addition to those of the pull-request profile. */
export const strongerStages: readonly Stage[] = [
  inBackground(exhaustive),
  keptSeeds,
  sweep('backup-seeds', 'npm run sim -- --from 3000000001 --seeds 16 --resume', 10),
  sweep('queue-seeds', 'npm run sim -- --from 2000000001 --seeds 16 --resume', 10),
  { name: 'backup-chaos', command: `${chaos} --once --cell backup/power-loss`, minutesMax: 6, programs: faults },
  { name: 'queue-chaos', command: `${chaos} --once --cell queue/kill-leader`, minutesMax: 6, programs: faults },
];

const common: readonly Stage[] = [
  { name: 'tests', command: 'npm test', minutesMax: 12 },
  { name: 'simulation', command: 'npm run test:simulation', minutesMax: 15, ignoresPages: true },
  {
    name: 'end-to-end',
    command: 'npm run test:end-to-end',
    minutesMax: 20,
    programs: ['chromium', 'openssl', 'kubectl', ...faults],
  },
  {
    name: 'compatibility',
    command: 'npm run test:compatibility',
    minutesMax: 20,
    programs: ['pg_ctlcluster'],
    runs: 'paired',
  },
  // Fails if a public name of the SDK has no documentation.
  inBackground({ name: 'docs', command: 'npm run docs -- --emit none', minutesMax: 5 }),
  { name: 'workflows', command: 'node scripts/ci/check-workflows.ts', minutesMax: 2, programs: ['actionlint'] },
];

export const profiles: Readonly<Record<'pull-request' | 'nightly', readonly Stage[]>> = {
  // It must stay below 20 minutes on two cores, including the installation.
  'pull-request': [
    ...common,
    {
      name: 'connect',
      // The shorter files among those that need neither Java nor another server.
      command:
        'npm run test:connect -- tasks/sink tasks/source tasks/user-code worker/rest worker/commands http/http registry/api registry/serdes registry/agreement verify/clusters',
      minutesMax: 10,
      runs: 'paired',
    },
    {
      name: 'oracles',
      command:
        "NARU_POSTGRES_VERSIONS=15 npm run test:connect -- oracle/values oracle/histories oracle/java -t '^(?!.*other databases)'",
      minutesMax: 10,
      programs: ['pg_ctlcluster', ...java],
    },
    // From 20 seeds on, a sweep also applies statistical checks, which a sample this small could fail by chance.
    inBackground(sweep('seeds', 'npm run sim -- --seeds 8 --from code', 5)),
    inBackground(sweep('damage', 'npm run sim:damage -- --covering --seed code', 10)),
    {
      name: 'conformance',
      command: 'npm run test:conformance -- --short',
      minutesMax: 12,
      programs: ['kcat', ...java],
    },
    {
      name: 'deploy',
      command: 'npm run test:deploy -- --short',
      minutesMax: 10,
      programs: deployChecks,
      runs: 'paired',
    },
    { name: 'chaos', command: `${chaos} --short`, minutesMax: 6, programs: faults },
  ],
  nightly: [
    ...common,
    {
      name: 'comparison',
      command: 'NARU_COMPARISON_SIZE=2 npx vitest run tests/compatibility/comparison',
      minutesMax: 60,
      programs: ['pg_ctlcluster', 'mariadbd'],
    },
    exhaustive,
    {
      name: 'slow',
      command: 'npm run test:slow',
      shardsCount: 4,
      minutesMax: 60,
      programs: ['chromium', 'nginx', ...connectServers, ...java, ...faults],
    },
    {
      name: 'streams',
      command: 'NARU_SEEDS=100 NARU_INTERRUPTIONS=25 npm run test:streams',
      minutesMax: 120,
      programs: java,
      ignoresPages: true,
    },
    {
      name: 'connect',
      command: 'NARU_HISTORIES=500 NARU_ORACLE_VALUES=25 NARU_SERDE_VALUES=50000 npm run test:connect',
      shardsCount: 4,
      minutesMax: 90,
      programs: connectServers,
    },
    {
      name: 'partitions',
      command: 'NARU_PARTITIONS=100000 NODE_OPTIONS=--max-old-space-size=12288 npx vitest run idle-partitions',
      minutesMax: 60,
      ignoresPages: true,
    },
    keptSeeds,
    sweep('seeds', `npm run sim -- --seeds ${releaseSeedsCount} --from code --resume`, 240),
    // The first seed depends on the date, so that unchanged code is also tested with new seeds.
    sweep('daily-seeds', 'npm run sim -- --seeds 300 --from "$(date -u +%y%j)000" --resume', 120),
    sweep('damage', 'npm run sim:damage -- --resume', 330),
    sweep('mutants', 'npm run sim:mutants -- --resume', 330),
    {
      name: 'fuzz',
      command: 'npm run fuzz -- --inputs 200000 && npm run fuzz -- --mutants --inputs 2000000',
      minutesMax: 240,
      ignoresPages: true,
    },
    {
      name: 'conformance',
      command: 'npm run test:conformance',
      minutesMax: 240,
      programs: ['kcat', 'pg_ctlcluster', 'go', 'ip', ...java],
      ignoresPages: true,
    },
    {
      name: 'deploy',
      // The parts with hosts run twice: with the oldest and with the newest ansible-core.
      command: 'npm run test:deploy',
      shardsCount: 14,
      minutesMax: 120,
      programs: [...deployChecks, ...deployHosts, 'etcd', 'go', 'prometheus-node-exporter', 'prometheus-alertmanager'],
    },
    {
      name: 'chaos',
      command: `${chaos}/{shard}`,
      shardsCount: 20,
      minutesMax: 30,
      programs: [...faults, ...java],
      ignoresPages: true,
    },
  ],
};
