import type { BrokerSummary, Health, Overview, PartitionCounts, Problem } from '../api-types.ts';
import type { BrokerView, ClusterImage } from '../broker-view.ts';
import { countHealth } from './partition-health.ts';

/** Returns a summary of the cluster. */
export function overviewOf(view: BrokerView, isInternal: (topic: string) => boolean): Overview {
  const { cluster } = view;
  const counts = { offline: 0, 'under-min-isr': 0, 'under-replicated': 0, healthy: 0 };
  const troubled: Record<Health, string[]> = { offline: [], 'under-min-isr': [], 'under-replicated': [], healthy: [] };
  for (const topic of cluster.topics.values()) {
    const own = countHealth(view, topic);
    for (const health of Object.keys(counts) as Health[]) counts[health] += own[health];
    const affected = affectedBy(own);
    for (const health of Object.keys(counts) as Health[]) if (affected[health] > 0) troubled[health].push(topic.name);
  }
  const derived = [...clusterProblems(cluster), ...partitionProblems(affectedBy(counts), troubled)];
  const backup = view.backup();
  const conditions = view.conditions.filter(({ name }) => !derived.some(({ condition }) => condition === name));
  const reported = [
    ...problemsOf(conditions.filter(({ name }) => !routine.includes(name) && name !== lagging)),
    ...laggingProblems(conditions.filter(({ name }) => name === lagging)),
  ];
  const notes = problemsOf(conditions.filter(({ name }) => routine.includes(name)));
  return {
    clusterId: cluster.clusterId ?? '',
    servedBy: view.brokerId,
    isWritable: view.isWritable,
    controller: cluster.brokers.has(cluster.controllerId) ? cluster.controllerId : null,
    problems: [...derived.map(({ condition: _, ...problem }) => problem), ...reported].sort(
      (a, b) => Number(a.severity === 'warning') - Number(b.severity === 'warning'),
    ),
    ...(notes.length > 0 && { notes: notes.map(({ severity: _, ...note }) => note) }),
    brokers: brokersOf(cluster),
    topics: cluster.topics.size,
    internalTopics: [...cluster.topics.keys()].filter(isInternal).length,
    partitions: counts,
    ...(backup && { backup }),
  };
}

/** As in the metrics, a partition that is below its minimum ISR is under-replicated as well. */
function affectedBy(counts: PartitionCounts): PartitionCounts {
  return { ...counts, 'under-replicated': counts['under-replicated'] + counts['under-min-isr'] };
}

/** A condition that the overview finds in the metadata, which is more recent than the samples of other brokers. */
interface Derived extends Problem {
  readonly condition: string;
}

const pages: Readonly<Record<string, string>> = {
  'consumers-lagging': 'groups',
  'group-too-large': 'groups',
  'records-lost': 'groups',
  'jobs-discarded': 'groups',
  'retention-held': 'groups',
  'share-limit-reached': 'groups',
  'dead-letters-blocked': 'groups',
  'transactions-hanging': 'transactions',
  'racks-not-spread': 'rebalance',
  'reassignment-blocked': 'rebalance',
  'throttle-too-low': 'rebalance',
  'move-behind': 'rebalance',
};

/** Every broker reports these, and the page shows them once. */
const ofWholeCluster = ['backup-overdue', 'backup-suspended', 'backup-damaged'];

/** A healthy application rejects bad input. */
const routine = ['jobs-discarded'];

const lagging = 'consumers-lagging';
const namedGroupsMax = 5;

/** Groups often lag for a common reason, which their banners must not push out of sight. */
function laggingProblems(conditions: BrokerView['conditions']): Problem[] {
  const all = conditions.flatMap(({ groups = [] }) => groups.map(({ group }) => group));
  const ids = [...new Set(all)].sort();
  if (ids.length < 2) return problemsOf(conditions);
  const more = ids.length > namedGroupsMax ? ` and ${ids.length - namedGroupsMax} more` : '';
  const text = `${ids.length} groups do not keep up: ${ids.slice(0, namedGroupsMax).join(', ')}${more}`;
  const unnamed = conditions.filter(({ groups = [] }) => groups.length === 0);
  return [{ severity: 'warning', text, link: '/console/groups' }, ...problemsOf(unnamed)];
}

function problemsOf(conditions: BrokerView['conditions']): Problem[] {
  return conditions.flatMap(({ name, severity, text, groups = [], brokerId: id }, index, all): Problem | Problem[] => {
    if (ofWholeCluster.includes(name))
      return all.findIndex((each) => each.name === name) === index ? { severity, text: `cluster: ${text}` } : [];
    const link = `/console/${pages[name] ?? `brokers/${id}`}`;
    if (groups.length === 0) return { severity, text: `broker ${id}: ${text}`, link };
    const named = groups.slice(0, namedGroupsMax).map(({ group, text: own }) => ({
      severity,
      text: own.charAt(0).toUpperCase() + own.slice(1),
      link: `/console/groups?id=${encodeURIComponent(group)}`,
    }));
    const more = { severity, text: `broker ${id}: ${groups.length - named.length} more with ${name}`, link };
    return groups.length > named.length ? [...named, more] : named;
  });
}

function clusterProblems({ brokers, absences, controllerId }: ClusterImage): Derived[] {
  const away = [...absences].filter(([id, { unregistered }]) => !unregistered && !brokers.has(id)).map(([id]) => id);
  const problems: Derived[] = [];
  if (!brokers.has(controllerId))
    problems.push({
      condition: 'controller-missing',
      severity: 'error',
      text: 'No controller: topics cannot be created and leaders cannot be elected',
    });
  if (away.length > 0) {
    const names = `${away.length === 1 ? 'Broker' : 'Brokers'} ${away.sort((a, b) => a - b).join(', ')}`;
    problems.push({
      condition: 'broker-offline',
      severity: 'warning',
      text: `${names} ${away.length === 1 ? 'is' : 'are'} offline`,
      link: '/console/timeline',
    });
  }
  return problems;
}

function partitionProblems(counts: PartitionCounts, topics: Readonly<Record<Health, readonly string[]>>): Derived[] {
  const problem = (severity: Problem['severity'], health: Health, what: string): Derived[] => {
    if (counts[health] === 0) return [];
    const names = topics[health];
    const some = names.length === 0 ? '' : ` (${names.slice(0, 3).join(', ')}${names.length > 3 ? ', …' : ''})`;
    const number = counts[health] === 1 ? 'One partition' : `${counts[health].toLocaleString('en')} partitions`;
    const condition = health === 'offline' ? 'partitions-without-leader' : health;
    return [
      { condition, severity, text: `${number} ${what}${some}`, link: '/console/topics?sort=health&internal=true' },
    ];
  };
  const plural = (health: Health, one: string, many: string): string => (counts[health] === 1 ? one : many);
  return [
    ...problem('error', 'offline', `${plural('offline', 'has', 'have')} no leader and cannot be used`),
    ...problem('error', 'under-min-isr', `${plural('under-min-isr', 'rejects', 'reject')} writes with acks=all`),
    ...problem(
      'warning',
      'under-replicated',
      `${plural('under-replicated', 'has', 'have')} a replica that is not in sync`,
    ),
  ];
}

function brokersOf({ brokers, absences, topics }: ClusterImage): BrokerSummary[] {
  const loads = new Map<number, { leads: number; replicas: number; behind: number }>();
  const loadOf = (id: number): { leads: number; replicas: number; behind: number } => {
    const load = loads.get(id) ?? { leads: 0, replicas: 0, behind: 0 };
    loads.set(id, load);
    return load;
  };
  for (const { partitions } of topics.values()) {
    for (const { replicas, adding, state } of partitions) {
      const isLed = state !== undefined && state.leader >= 0;
      for (const id of replicas) {
        const load = loadOf(id);
        load.replicas++;
        if (isLed && !adding.includes(id) && !state.isr.some(({ brokerId }) => brokerId === id)) load.behind++;
      }
      if (isLed) loadOf(state.leader).leads++;
    }
  }
  const gone = [...absences].filter(([id, { unregistered }]) => !brokers.has(id) && !unregistered);
  return [...brokers.keys(), ...gone.map(([id]) => id)]
    .sort((a, b) => a - b)
    .map((id) => {
      const broker = brokers.get(id);
      return {
        id,
        state: broker === undefined ? 'away' : broker.stopping ? 'stopping' : 'running',
        awaySinceMs: broker === undefined ? (absences.get(id)?.sinceMs ?? null) : null,
        addresses:
          broker?.endpoints.map(({ listener, address }) => `${listener} ${address.host}:${address.port}`) ?? [],
        rack: broker?.rack ?? null,
        ...loadOf(id),
      };
    });
}
