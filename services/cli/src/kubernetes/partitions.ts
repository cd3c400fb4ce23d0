import { CommandError } from '../command.ts';
import type { Kubectl } from './kubectl.ts';
import type { Node } from './nodes.ts';
import { runScript } from './restart-check.ts';

const gauges = {
  replicas: 'naru_partitions|naru_offline_replicas',
  controllers: 'kafka_controller_kafkacontroller_activecontrollercount',
} as const;

const script = `
http.get(url + '/metrics', (input) => {
  if (input.statusCode !== 200) fail('/metrics has the status ' + input.statusCode);
  readline.createInterface({ input }).on('line', (line) => /^(${Object.values(gauges).join('|')})[ {]/.test(line) && console.log(line));
}).on('error', (error) => fail(error.message));`;

/** Returns the sum of a gauge of some brokers, or undefined if one of them cannot tell. */
async function sumOf(
  kubectl: Kubectl,
  brokers: readonly Node[],
  gauge: keyof typeof gauges,
): Promise<number | undefined> {
  if (brokers.some(({ state }) => state !== 'ready')) return undefined;
  const pages = await Promise.all(brokers.map((node) => runScript(kubectl, node, script)));
  if (!pages.every((page) => typeof page === 'string' && page.includes('naru_partitions'))) return undefined;
  const matches = [...pages.join('').matchAll(new RegExp(`^(?:${gauges[gauge]}) (\\d+)`, 'gm'))];
  return matches.reduce((sum, [, value]) => sum + Number(value), 0);
}

/** Unlike `/readyz`, the readiness probe of a pod ignores the conditions that all brokers share. */
export async function lacksController(kubectl: Kubectl, brokers: readonly Node[]): Promise<boolean> {
  return (await sumOf(kubectl, brokers, 'controllers')) === 0;
}

/** Returns undefined if the broker cannot tell. */
export async function hasReplicas(kubectl: Kubectl, broker: Node): Promise<boolean | undefined> {
  const count = await sumOf(kubectl, [broker], 'replicas');
  return count === undefined ? undefined : count > 0;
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
