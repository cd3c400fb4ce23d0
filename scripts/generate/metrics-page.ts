import { createBroker, parseBrokerConfig } from '@naru/broker';
import { createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import { type Definition, Metrics, prometheusName } from '@naru/observability';
import { createSimulation } from '@naru/runtime/simulated';
import { measureProcess } from '@naru/service-process';
import { markdownTable } from './markdown-table.ts';

const introduction = `# Metric reference

This page lists every metric that a node exposes at \`/metrics\`. [Metrics](../operations/metrics.md) describes which
metrics to monitor, and their names with \`?names=jmx\`. \`npm run generate\` writes this page from the metrics of a
simulated cluster.

Metrics whose names contain \`…ms\` are in milliseconds, as in Kafka. All other metrics are in seconds or bytes. A summary
reports percentiles of the last few minutes in the label \`quantile\`, and \`_sum\` and \`_count\` since the process started.`;

/** Lists the metrics of a simulated broker and coordinator, so that no list has to be maintained by hand. */
export async function metricsPage(): Promise<string> {
  const sim = createSimulation({ seed: 1 });
  const [ofProcess, ofCoordinator, ofBroker] = [new Metrics(), new Metrics(), new Metrics()];
  const load = measureProcess(ofProcess, sim.addNode('process').runtime);
  load.stop();
  const coordinatorConfig = parseCoordinatorConfig({ 'node.id': 1, 'data.dir': '/data' });
  const coordinatorNode = sim.addNode('c1').runtime;
  await sim.complete(createCoordinator(coordinatorNode, coordinatorConfig, { metrics: ofCoordinator }));
  const brokerConfig = parseBrokerConfig({
    'broker.id': 1,
    'log.dirs': '/data',
    listeners: 'PLAINTEXT://b1:9092',
    'coordinator.connect': `c1:${coordinatorConfig['client.port']}`,
  });
  await sim.complete(createBroker(sim.addNode('b1').runtime, brokerConfig, { metrics: ofBroker, load }));
  const common = new Set(ofProcess.definitions.map(({ name }) => name));
  const own = ({ definitions }: Metrics) => definitions.filter(({ name }) => !common.has(name));
  const sections = [
    ['Brokers', own(ofBroker)],
    ['Coordinators', own(ofCoordinator)],
    ['Every process', ofProcess.definitions],
  ] as const;
  const text = sections.map(([title, definitions]) => `## ${title}\n\n${tableOf(definitions)}`);
  return `${[introduction, ...text].join('\n\n')}\n`;
}

function tableOf(definitions: readonly Definition[]): string {
  const rows = new Map<string, readonly string[]>();
  for (const { name, kind, labelNames, help } of definitions) {
    const printed = prometheusName(name, kind);
    if (printed === undefined) continue;
    const labels = labelNames.map((label) => `\`${label}\``).join(', ');
    rows.set(printed, [`\`${printed}\``, kind === 'untyped' ? 'gauge' : kind, labels, help]);
  }
  return markdownTable(['metric', 'type', 'labels', 'description'], [...rows.values()].sort(byName));
}

function byName([left = '']: readonly string[], [right = '']: readonly string[]): number {
  return left < right ? -1 : 1;
}
