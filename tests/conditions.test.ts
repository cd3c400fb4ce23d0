import { once } from 'node:events';
import { globSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { BrokerView } from '@naru/console';
import { conditionCatalog } from '@naru/observability';
import { beforeAll, describe, expect, test } from 'vitest';
import { reportFindings } from '../services/cli/src/doctor/report-findings.ts';
import { describeNodes } from '../services/console/src/cluster/nodes.ts';
import { overviewOf } from '../services/console/src/cluster/overview.ts';
import { allFaults, diagnosisOf } from './chaos/doctor/diagnoses.ts';

/** Stands in for Connect and the registry, and reports the condition that its path contains. */
const service = createServer(({ url = '' }, response) => response.end(decodeURIComponent(url.split('/')[1] ?? '')));
beforeAll(async () => {
  await once(service.listen(0, '127.0.0.1'), 'listening');
  return () => service.close();
});

const root = join(import.meta.dirname, '..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const blocks = read('deploy/monitoring/rules/naru.yml').split('- alert: ').slice(1);
const rules = new Map(blocks.map((block) => [block.slice(0, block.indexOf('\n')), block]));
const reporters = [
  'services/broker/src/{broker,start/*,observability/**/*}.ts',
  'services/coordinator/src/coordinator{,-conditions}.ts',
  'services/{connect/src/rest/conditions,schema-registry/src/server/store-reader}.ts',
  'packages/coordinator-client/src/certificate-conditions.ts',
];
const sources = globSync(reporters, { cwd: root })
  .filter((path) => !path.endsWith('.test.ts'))
  .map(read)
  .join();

/** Applies the matchers of a rule as Prometheus does. A rule on another metric has none. */
function selects(rule: string, name: string): boolean {
  return [...rule.matchAll(/condition(=~?|!~)"([^"]*)"/g)].every(
    ([, operator, pattern]) => new RegExp(`^(?:${pattern})$`).test(name) !== (operator === '!~'),
  );
}

/** The problems and notes on the first page, for a cluster whose metadata shows nothing wrong. */
async function firstPage(reporter: string, condition: object): Promise<string[]> {
  const of = (kind: string) => (kind === reporter ? [{ ...condition, brokerId: 1 }] : []);
  const { port } = service.address() as AddressInfo;
  const url = `http://127.0.0.1:${port}/${encodeURIComponent(JSON.stringify({ conditions: [condition] }))}`;
  const view = {
    cluster: { controllerId: 1, brokers: new Map([[1, { endpoints: [] }]]), absences: new Map(), topics: new Map() },
    conditions: of('broker'),
    backup: () => undefined,
    coordinators: async () => [{ address: 'c:2181', role: 'leader', conditions: of('coordinator') }],
    settings: { [`console.${reporter.replace('-', '.')}.url`]: [url] },
  } as unknown as BrokerView;
  const { problems } = await describeNodes(view, Promise.resolve([]));
  const overview = overviewOf(view, () => false);
  return [...overview.problems, ...(overview.notes ?? []), ...problems].map(({ text }) => text);
}

describe.for([...conditionCatalog.keys(), 'from-a-later-release'])('%s', (name) => {
  const entry = conditionCatalog.get(name);
  const condition = { name, severity: entry?.severity ?? 'warning', text: 'its cause' };

  test('the console and the doctor show it', async () => {
    for (const node of entry?.of ?? ['broker']) {
      expect(await firstPage(node, condition)).toEqual([expect.stringContaining('its cause')]);
      const findings = reportFindings([{ node, conditions: [condition] }], '');
      expect(findings).toMatchObject([{ condition: name, what: expect.stringContaining('its cause') }]);
    }
  });

  test('its alerts select it', () => {
    const alerts = entry?.alerts ?? ['NaruNodeCondition'];
    expect(alerts.filter((alert) => rules.has(alert) && selects(rules.get(alert) ?? '', name))).toEqual(alerts);
    if (entry?.failsClients) expect(rules.get(alerts[0] ?? '')).toContain('severity: critical');
  });
});

test('every alert has a condition, and every condition has a reporter', () => {
  const named = new Set([...conditionCatalog.values()].flatMap(({ alerts = [] }) => alerts));
  expect([...rules.keys()].filter((alert) => !named.has(alert))).toEqual([]);
  expect([...conditionCatalog.keys()].filter((name) => !sources.includes(`'${name}'`))).toEqual([]);
});

test('every fault of chaos has a diagnosis', () => {
  expect(allFaults.filter((fault) => diagnosisOf(fault) === undefined).map(({ name }) => name)).toEqual([]);
});
