// The metrics need no password and little memory, so a tool runs in a broker's container only if they cannot tell.
import { CommandError } from '../command.ts';
import { isForbidden, type Kubectl } from './kubectl.ts';
import type { Node } from './nodes.ts';
import { runScript } from './restart-check.ts';
import { graceMs, type Trouble } from './waiting.ts';

const gauges = {
  replicas: 'naru_partitions|naru_offline_replicas',
  controllers: 'kafka_controller_kafkacontroller_activecontrollercount',
  leaderless: 'kafka_controller_kafkacontroller_offlinepartitionscount',
  underReplicated: 'kafka_server_replicamanager_underreplicatedpartitions',
  underMinIsr: 'kafka_server_replicamanager_underminisrpartitioncount',
  slow: 'naru_slow_broker_seconds',
} as const;

/** A broker that was slow only while it started returns within this time. */
const slowGraceMs = 15_000;

const script = `
http.get(url + '/metrics', (input) => {
  if (input.statusCode !== 200) fail('/metrics has the status ' + input.statusCode);
  readline.createInterface({ input }).on('line', (line) => /^(${Object.values(gauges).join('|')})[ {]/.test(line) && console.log(line));
}).on('error', (error) => fail(error.message));`;

/** Returns the lines of `gauges` of some brokers. */
async function readGauges(kubectl: Kubectl, brokers: readonly Node[]): Promise<string | Trouble> {
  const unready = brokers.find(({ state }) => state !== 'ready');
  if (unready !== undefined) return { text: unready.description };
  const pages = await Promise.all(brokers.map((node) => runScript(kubectl, node, script)));
  for (const [index, page] of pages.entries()) {
    if (typeof page === 'string' && page.includes('naru_partitions')) continue;
    const cause = typeof page === 'string' ? 'its metrics lack them' : page.message;
    const text = `the partitions of ${brokers[index]?.name} cannot be verified: ${cause}`;
    return { text, toleratedAfterMs: isForbidden(cause) ? 0 : graceMs };
  }
  return pages.join('');
}

function sumOf(lines: string, gauge: keyof typeof gauges): number {
  const matches = [...lines.matchAll(new RegExp(`^(?:${gauges[gauge]}) (\\d+)`, 'gm'))];
  return matches.reduce((sum, [, value]) => sum + Number(value), 0);
}

/** Returns undefined if every partition has a leader and all its replicas are in sync. */
export async function partitionTrouble(kubectl: Kubectl, brokers: readonly Node[]): Promise<Trouble | undefined> {
  const lines = await readGauges(kubectl, brokers);
  if (typeof lines !== 'string') return lines;
  const sum = (gauge: keyof typeof gauges): number => sumOf(lines, gauge);
  if (sum('controllers') === 0) return { text: 'the brokers have no controller' };
  if (sum('leaderless') > 0) return { text: `partitions without a leader: ${sum('leaderless')}` };
  if (sum('underReplicated') === 0) return undefined;
  if (sum('underMinIsr') > 0) return { text: `partitions below min.insync.replicas: ${sum('underMinIsr')}` };
  // The partitions work. A new volume may need hours to catch up, and a slow broker returns only after a repair.
  const text = `under-replicated partitions: ${sum('underReplicated')}`;
  const slow = /broker="(\d+)"/.exec(lines)?.[1];
  if (slow === undefined) return { text, toleratedAfterMs: graceMs };
  return { text: `broker ${slow} is set aside as slow; ${text}`, toleratedAfterMs: slowGraceMs };
}

/** Returns undefined if the broker cannot tell. */
export async function hasReplicas(kubectl: Kubectl, broker: Node): Promise<boolean | undefined> {
  const lines = await readGauges(kubectl, [broker]);
  return typeof lines === 'string' ? sumOf(lines, 'replicas') > 0 : undefined;
}

/** Returns the ids of all brokers to which a partition is assigned, including those that do not run. */
export async function assignedBrokers(kubectl: Kubectl, brokers: readonly Node[]): Promise<number[] | CommandError> {
  if (!brokers.some(({ state }) => state === 'ready')) return new CommandError('no broker is ready');
  const text = await kubectl.attempt(toolArguments(brokers, 'topics', '--describe'));
  if (typeof text !== 'string') return text;
  return [...new Set(text.match(/(?<=\tReplicas: )[\d,]+/g)?.flatMap((ids) => ids.split(',').map(Number)))];
}

/** The arguments with which kubectl runs a command of `naru` as the administrator. */
export function toolArguments(brokers: readonly Node[], ...words: readonly string[]): string[] {
  const { name = 'naru-broker-1', pod } = brokers.find(({ state }) => state === 'ready') ?? brokers[0] ?? {};
  const isPlaintext = pod?.spec.containers.some(({ ports }) => ports?.some((port) => port.name === 'clients'));
  const connection = isPlaintext ? ['naru:9092'] : ['naru:9096', '--command-config', '/etc/naru/admin.properties'];
  return ['exec', name, '-c', 'broker', '--', 'naru', ...words, '--bootstrap-server', ...connection];
}
