/**
 * The stages of CI. Every stage runs a fixed number of seeds, cases, suites or cells, so a busy machine takes longer
 * but tests the same. `scripts/test-tiers.ts` assigns the vitest files to their tiers.
 */
export interface Stage {
  readonly name: string;
  /** A shell command, which runs in the root of the repository. */
  readonly command: string;
  /** A stage that runs longer is considered hung. It is killed and fails. */
  readonly minutesMax: number;
  /** The programs that `.ci/setup` installs for the stage. `expected-skips.ts` says when a test may be skipped. */
  readonly programs?: readonly string[];
  /** The stage leaves about one core idle and does not judge response times. Such stages run last, two at a time. */
  readonly sharesMachine?: boolean;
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
  mvn: 'maven',
  pg_ctlcluster: 'postgresql',
  pgrep: 'procps',
  promtool: 'prometheus',
  ssh: 'openssh-client',
  'systemd-analyze': 'systemd',
  'systemd-nspawn': 'systemd-container',
};

const java = ['javac', 'mvn'];
const faults = ['cc', 'ip'];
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

const common: readonly Stage[] = [
  { name: 'tests', command: 'npm test', minutesMax: 12 },
  { name: 'simulation', command: 'npm run test:simulation', minutesMax: 15 },
  {
    name: 'end-to-end',
    command: 'npm run test:end-to-end',
    minutesMax: 20,
    programs: ['chromium', 'openssl', 'kubectl', ...faults],
  },
  { name: 'compatibility', command: 'npm run test:compatibility', minutesMax: 15, sharesMachine: true },
  // Fails if a public name of the SDK has no documentation.
  { name: 'docs', command: 'npm run docs -- --emit none', minutesMax: 5, sharesMachine: true },
  { name: 'workflows', command: 'node scripts/ci/check-workflows.ts', minutesMax: 2, programs: ['actionlint'] },
];

const chaos = `npm run chaos -- --out ${reportsFolder}/chaos`;

export const profiles: Readonly<Record<string, readonly Stage[]>> = {
  // It must stay below 25 minutes on two cores, including the installation.
  'pull-request': [
    ...common,
    {
      name: 'connect',
      // The shorter files among those that need neither Java nor another server.
      command:
        'npm run test:connect -- tasks/sink tasks/source tasks/user-code worker/rest worker/commands http/http registry/api registry/serdes registry/agreement verify/clusters',
      minutesMax: 10,
      sharesMachine: true,
    },
    {
      name: 'oracles',
      command:
        "NARU_POSTGRES_VERSIONS=15 npm run test:connect -- oracle/values oracle/histories oracle/java -t '^(?!.*other databases)'",
      minutesMax: 10,
      programs: ['pg_ctlcluster', ...java],
    },
    // From 20 seeds on, a sweep also applies statistical checks, which a sample this small could fail by chance.
    { name: 'seeds', command: 'npm run sim -- --seeds 8 --from code', minutesMax: 5 },
    { name: 'damage', command: 'npm run sim:damage -- --sample 100 --seed code', minutesMax: 5 },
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
      sharesMachine: true,
    },
    { name: 'chaos', command: `${chaos} --short`, minutesMax: 6, programs: faults },
  ],
  nightly: [
    ...common,
    { name: 'exhaustive', command: 'npm run sim:exhaustive', minutesMax: 30 },
    {
      name: 'slow',
      command: 'npm run test:slow',
      minutesMax: 120,
      programs: ['chromium', 'nginx', ...java, ...faults],
    },
    {
      name: 'streams',
      command: 'NARU_SEEDS=100 NARU_INTERRUPTIONS=25 npm run test:streams',
      minutesMax: 120,
      programs: java,
    },
    {
      name: 'connect',
      command: 'NARU_HISTORIES=500 NARU_ORACLE_VALUES=25 NARU_SERDE_VALUES=50000 npm run test:connect',
      minutesMax: 90,
      programs: ['pg_ctlcluster', 'mariadbd', 'redis-server', 'openssl', ...java],
    },
    {
      name: 'partitions',
      command: 'NARU_PARTITIONS=100000 NODE_OPTIONS=--max-old-space-size=12288 npx vitest run idle-partitions',
      minutesMax: 60,
    },
    // The first seed depends on the date, so that unchanged code is also tested with new seeds.
    { name: 'seeds', command: 'npm run sim -- --seeds 1000 --from "$(date -u +%y%j)000"', minutesMax: 240 },
    { name: 'damage', command: 'npm run sim:damage', minutesMax: 330 },
    { name: 'mutants', command: 'npm run sim:mutants', minutesMax: 330 },
    {
      name: 'fuzz',
      command: 'npm run fuzz -- --inputs 200000 && npm run fuzz -- --mutants --inputs 2000000',
      minutesMax: 240,
    },
    {
      name: 'conformance',
      command: 'npm run test:conformance',
      minutesMax: 240,
      programs: ['kcat', 'pg_ctlcluster', 'go', 'ip', ...java],
    },
    {
      name: 'deploy',
      // The parts with hosts run twice: with the oldest and with the newest ansible-core.
      command: 'npm run test:deploy',
      minutesMax: 330,
      programs: [...deployChecks, ...deployHosts, 'etcd', 'go', 'prometheus-node-exporter', 'prometheus-alertmanager'],
    },
    { name: 'chaos', command: chaos, minutesMax: 330, programs: [...faults, ...java] },
  ],
};

/** Selects stages by the arguments `[PROFILE] [STAGE…]`. Exits with status 2 if a name is unknown. */
export function selectStages(argv: readonly string[]): readonly Stage[] {
  const [profile = '', ...names] = Object.hasOwn(profiles, argv[0] ?? '') ? argv : ['pull-request', ...argv];
  const stages = profiles[profile] as readonly Stage[];
  const unknown = names.filter((name) => !stages.some((stage) => stage.name === name));
  if (unknown.length === 0) return stages.filter(({ name }) => names.length === 0 || names.includes(name));
  console.error(`unknown stage: ${unknown.join(', ')}\nusage: .ci/run [PROFILE] [STAGE...]`);
  for (const [name, all] of Object.entries(profiles))
    console.error(`  ${name}: ${all.map((one) => one.name).join(' ')}`);
  return process.exit(2);
}
