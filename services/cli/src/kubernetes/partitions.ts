// The metrics need no password and little memory, so a tool runs in a broker's container only if they cannot tell.
import { CommandError } from '../command.ts';
import type { Kubectl } from './kubectl.ts';
import type { Node } from './nodes.ts';
import { runScript } from './restart-check.ts';

const gauges = {
  replicas: 'naru_partitions|naru_offline_replicas',
  controllers: 'kafka_controller_kafkacontroller_activecontrollercount',
  leaderless: 'kafka_controller_kafkacontroller_offlinepartitionscount',
  underReplicated: 'kafka_server_replicamanager_underreplicatedpartitions',
} as const;
type Sum = (gauge: keyof typeof gauges) => number;

const script = `
http.get(url + '/metrics', (input) => {
  if (input.statusCode !== 200) fail('/metrics has the status ' + input.statusCode);
  readline.createInterface({ input }).on('line', (line) => /^(${Object.values(gauges).join('|')}) /.test(line) && console.log(line));
}).on('error', (error) => fail(error.message));`;

/** Returns the sums over some brokers, or the reason why they are unknown. */
async function readGauges(kubectl: Kubectl, brokers: readonly Node[]): Promise<Sum | string> {
  const unready = brokers.find(({ state }) => state !== 'ready');
  if (unready !== undefined) return unready.description;
  const pages = await Promise.all(brokers.map((node) => runScript(kubectl, node, script)));
  const silent = pages.findIndex((page) => typeof page !== 'string' || !page.includes('naru_partitions'));
  if (silent >= 0) return `${brokers[silent]?.name} does not report its partitions`;
  return (gauge) =>
    [...pages.join('').matchAll(new RegExp(`^(?:${gauges[gauge]}) (\\d+)`, 'gm'))].reduce(
      (sum, [, value]) => sum + Number(value),
      0,
    );
}

/** Returns undefined if every partition has a leader and all its replicas are in sync. */
export async function partitionTrouble(kubectl: Kubectl, brokers: readonly Node[]): Promise<string | undefined> {
  const sum = await readGauges(kubectl, brokers);
  if (typeof sum === 'string') return sum;
  if (sum('controllers') === 0) return 'the brokers have no controller';
  if (sum('leaderless') > 0) return `partitions without a leader: ${sum('leaderless')}`;
  return sum('underReplicated') > 0 ? `under-replicated partitions: ${sum('underReplicated')}` : undefined;
}

/** Returns undefined if the broker cannot tell. */
export async function hasReplicas(kubectl: Kubectl, broker: Node): Promise<boolean | undefined> {
  const sum = await readGauges(kubectl, [broker]);
  return typeof sum === 'string' ? undefined : sum('replicas') > 0;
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
