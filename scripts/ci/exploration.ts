/** The searches of `.ci/run explore`: new inputs, and the suites that no gate runs whole. */
import { reportsFolder, type Stage } from './gates.ts';
import { arm64, connectServers, deployChecks, deployHosts, faults, java, kubernetes } from './programs.ts';

export interface Search {
  readonly name: string;
  readonly description: string;
  /** The command of one turn, which gives `{seed}`, `{minutes}` and `{shard}` their values. */
  readonly command: string;
  /** The time that a turn needs. A turn is never interrupted, because that could hide a failure that it has found. */
  readonly minutes: number;
  /** The number of turns that cover the search. The seed selects one of these shards. */
  readonly shardsCount?: number;
  readonly programs?: readonly string[];
  /** The memory that the machine must have, in GB. */
  readonly memoryGb?: number;
}

const simulation: Search = {
  name: 'seeds',
  description: 'Random faults in the simulation',
  command: 'npm run sim -- --from {seed} --minutes {minutes}',
  minutes: 5,
};

export const searches: readonly Search[] = [
  simulation,
  {
    name: 'fuzz',
    description: 'Generated input for every decoder',
    command: 'npm run fuzz -- --seed {seed} --minutes 2 --shard {shard}',
    minutes: 3,
    shardsCount: 8,
  },
  {
    name: 'chaos',
    description: 'All cells of real processes under faults',
    command: `npm run chaos -- --seed {seed} --shard {shard} --out ${reportsFolder}/chaos-{seed}`,
    minutes: 3,
    shardsCount: 53,
    programs: [...faults, ...java],
  },
  {
    name: 'connect',
    description: 'All connectors against their servers, with more generated values',
    command:
      'NARU_ORACLE_SEED={seed} NARU_SEED={seed} NARU_ORACLE_VALUES=25 NARU_SERDE_VALUES=50000 npm run test:connect -- --shard {shard}',
    minutes: 20,
    shardsCount: 8,
    programs: connectServers,
  },
  {
    name: 'damage',
    description: 'All cases of damaged files',
    command: 'npm run sim:damage -- --seed {seed} --minutes 4',
    minutes: 5,
  },
  {
    name: 'service',
    description: 'The pause and the latency during a fault of one simulated host',
    command: 'npm run sim:service -- --from {seed} --minutes 3',
    minutes: 3,
  },
  {
    name: 'applications',
    description: 'Generated careless applications of the SDK',
    command: 'npm run sim:applications -- --from {seed} --programs 2000',
    minutes: 3,
  },
  {
    name: 'rotation',
    description: 'The file source while logrotate rotates its log',
    command: 'npm run sim:rotation -- --from {seed} --schedules 500',
    minutes: 2,
  },
  {
    name: 'properties',
    description: 'The quick property tests with new cases',
    command: 'NARU_TEST_SEED={seed} npm test',
    minutes: 2,
  },
  {
    name: 'scenarios',
    description: 'The simulation tier with more and new seeds',
    command: 'NARU_TEST_SEED={seed} NARU_SEEDS=10 NARU_ROUNDS=3 npm run test:simulation -- --shard {shard}',
    minutes: 5,
    shardsCount: 4,
  },
  {
    name: 'slow',
    description: 'The slow tier with new seeds',
    command: 'NARU_TEST_SEED={seed} NARU_ROUNDS=2 npm run test:slow -- --shard {shard}',
    minutes: 10,
    shardsCount: 8,
    programs: ['chromium', 'nginx', 'kcat', ...arm64, ...connectServers, ...faults],
  },
  {
    name: 'lives',
    description: 'Copies of databases through generated histories',
    command: 'node tests/connect/lives/run-lives.ts --seed {seed} --lives 25 --parallel 1',
    minutes: 5,
    programs: connectServers,
  },
  {
    name: 'histories',
    description: 'Generated tables, writers, converters and transforms, whose copies the database compares',
    command: ['--histories 72', '--histories 24 --database 18', '--histories 24 --database MySQL']
      .map((flags) => `node tests/connect/oracle/run-histories.ts --seed {seed} ${flags}`)
      .join(' && '),
    minutes: 6,
    programs: connectServers,
  },
  {
    name: 'conformance',
    description: 'All third-party clients and tools',
    command: 'NARU_ORACLE_SEED={seed} npm run test:conformance -- --shard {shard}',
    minutes: 10,
    shardsCount: 10,
    programs: ['kcat', 'pg_ctlcluster', 'go', 'ip', ...java],
  },
  {
    name: 'topologies',
    description: 'Generated topologies of Streams',
    command: 'node tests/streams/properties/main.ts --from {seed} --seeds 2000',
    minutes: 1,
  },
  {
    name: 'deploy',
    description: 'All deployment tests',
    command: 'npm run test:deploy -- --shard {shard}',
    minutes: 25,
    shardsCount: 23,
    programs: [...deployChecks, ...deployHosts, ...kubernetes, 'go', 'prometheus-alertmanager'],
  },
  {
    name: 'streams',
    description: 'The tests of Streams with more seeds and interruptions',
    // A seed is one case, whereas a round is a whole table of cases.
    command: 'NARU_TEST_SEED={seed} NARU_SEEDS=100 NARU_ROUNDS=5 NARU_INTERRUPTIONS=25 npm run test:streams',
    minutes: 20,
    programs: java,
  },
  {
    name: 'fuzz-mutants',
    description: 'Planted bugs, which the fuzzer must detect',
    command: 'npm run fuzz -- --mutants --seed {seed} --inputs 2000000',
    minutes: 5,
  },
  {
    name: 'partitions',
    description: '100,000 simulated partitions, which need about 10 GB of memory',
    command: 'NARU_PARTITIONS=100000 NODE_OPTIONS=--max-old-space-size=12288 npx vitest run idle-partitions',
    minutes: 15,
    memoryGb: 12,
  },
];

export interface Exploration {
  readonly searches: readonly Search[];
  readonly seed: number;
  readonly minutes: number;
  /** Whether each search gets a turn even if it does not fit into the time. */
  readonly runsEach: boolean;
}

/** The searches that the machine has too little memory for. A search that was requested by name always runs. */
export function tooLargeFor({ searches, runsEach }: Exploration, memoryBytes: number): readonly Search[] {
  return runsEach ? [] : searches.filter(({ memoryGb = 0 }) => memoryGb * 1e9 > memoryBytes);
}

/** Later rounds must stay below 1,000,000,000, because higher seeds select special runs of the simulation. */
export const seedsMax = 900_000_000;
/** A prime, so that consecutive rounds visit every shard. It also exceeds the number of seeds that a turn uses. */
const seedsPerRound = 100_003;

export function turnOf({ shardsCount = 1, ...search }: Search, seed: number, minutes = search.minutes): Stage {
  const command = search.command
    .replaceAll('{seed}', String(seed))
    .replace('{minutes}', minutes.toFixed(2))
    .replace('{shard}', `${1 + (seed % shardsCount)}/${shardsCount}`);
  return { ...search, search: search.name, name: `${search.name}-${seed}`, command, minutesMax: 30 + 4 * minutes };
}

/**
 * The searches take turns, beginning with one that the seed selects, for as long as one of them fits into the time.
 * The simulation finds most faults, so it gets the second half of the time and whatever the others leave.
 */
export function* turnsOf(exploration: Exploration, elapsedMinutes: () => number): Generator<Stage> {
  const { searches, seed, minutes, runsEach } = exploration;
  const others = searches.filter((search) => search !== simulation);
  const hasSimulation = others.length < searches.length;
  const fits = (search: Search): boolean => elapsedMinutes() + search.minutes <= minutes / (hasSimulation ? 2 : 1);
  // The low digits of the seed select the shards, and must not also select the search.
  const first = Math.floor(seed / 1_000) % others.length;
  const rotation = [...others.slice(first), ...others.slice(0, first)];
  for (let round = 0; round === 0 || rotation.some(fits); round++)
    for (const search of rotation)
      if ((runsEach && round === 0) || fits(search)) yield turnOf(search, seed + round * seedsPerRound);
  // Short turns keep what was searched before an interruption or a failure.
  for (let round = 0; hasSimulation && (round === 0 || elapsedMinutes() < minutes); round++) {
    const turnMinutes = Math.min(simulation.minutes, Math.max(0.01, minutes - elapsedMinutes()));
    yield turnOf(simulation, seed + round * seedsPerRound, turnMinutes);
  }
}
