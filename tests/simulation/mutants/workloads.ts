import { backupSeedsBase } from '../backup/parameters.ts';
import { queueSeedsBase } from '../queues/parameters.ts';
import { drawParameters, type Parameters, procedureSeedsBase, reminderSeedsBase } from '../swarm/parameters.ts';

interface Workload {
  /** Its seeds are above this number. */
  readonly base: number;
  readonly includes: (run: Parameters) => boolean;
}

const workloads = {
  records: { base: 0, includes: ({ group, hasOperations }) => group === undefined && !hasOperations },
  'consumer-group': { base: 0, includes: ({ group }) => group?.protocol === 'consumer' },
  transactions: { base: 0, includes: ({ transactions }) => new Set(transactions?.protocols).size === 3 },
  acls: { base: 0, includes: ({ hasAccess }) => hasAccess },
  overtaking: { base: 0, includes: ({ weather }) => weather === 'overtaking' },
  'share-group': {
    base: queueSeedsBase,
    includes: ({ queue }) =>
      queue?.brokerWritesLetters === true &&
      !queue.workerWritesLetters &&
      queue.lettersLateMs === 0 &&
      queue.workers.every(({ protocol, concurrency }) => protocol === 'naru' && concurrency > 1),
  },
  'tiered-backup': { base: backupSeedsBase, includes: ({ backup, queue }) => !!backup?.topicSettings && !queue },
  schedules: { base: reminderSeedsBase, includes: ({ backup }) => backup === undefined },
  replacements: {
    base: procedureSeedsBase,
    includes: ({ faults }) => faults.some(({ kind }) => kind === 'replace-broker'),
  },
} satisfies Record<string, Workload>;

export type WorkloadName = keyof typeof workloads;

/** The seeds of `npm run sim` that have the workload on a small replicated cluster, which costs the least. */
export function* seedsOf(name: WorkloadName, from: number): Generator<number, undefined> {
  const { base, includes } = workloads[name];
  for (let seed = base + (from % 1_000_000_000); ; seed++) {
    const run = drawParameters(seed, 'all');
    const isSmall = run.brokers === 3 && run.coordinators === 3 && run.faultsMs < 16_000;
    const isReplicated = run.topics.every(({ replicas, minInSync }) => replicas === 3 && minInSync === 2);
    if (isSmall && isReplicated && includes(run)) yield seed;
  }
}
