// The doctor of this checkout examines brokers of the last release, which run in the simulation.
import { Client } from '@naru/client';
import { createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import { silentLogger as logger } from '@naru/observability';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { viewCluster } from '../../services/cli/src/doctor/cluster-view.ts';
import { upgradeFindings } from '../../services/cli/src/doctor/upgrade.ts';
import { loadCode } from '../simulation/slow-hosts/cluster.ts';

const code = { earlier: await loadCode('0.9.1'), current: await loadCode('current') };

async function findingsOf({ createBroker, parseBrokerConfig }: typeof code.current, settings = {}): Promise<string> {
  const sim = createSimulation({ seed: 1 });
  const ofCoordinator = { 'node.id': 1, 'data.dir': '/data', 'listen.host': 'c1', members: ['1@c1:2888:2181'] };
  await sim.complete(createCoordinator(sim.addNode('c1').runtime, parseCoordinatorConfig(ofCoordinator), { logger }));
  for (const id of [1, 2, 3]) {
    const own = { 'broker.id': id, 'log.dirs': '/data', 'coordinator.connect': 'c1:2181', 'log.memory.bytes': 2 ** 23 };
    const listeners = `PLAINTEXT://b${id}:9092${'sasl.enabled.mechanisms' in settings ? `,SASL_PLAINTEXT://b${id}:9093` : ''}`;
    const config = parseBrokerConfig({ ...own, listeners, ...settings });
    await sim.complete(createBroker(sim.addNode(`b${id}`).runtime, config, { logger }));
  }
  const admin = new Client({ bootstrapServers: 'b1:9092', runtime: sim.addNode('client').runtime, logger }).admin();
  const stated = { 'min.insync.replicas': 1, 'retention.ms': 604_800_000 };
  const topics = [
    { name: 'unset', replicationFactor: 3 },
    { name: 'stated', replicationFactor: 3, configs: stated },
  ];
  await sim.complete(admin.createTopics(topics));
  await sim.runFor(1_000);
  const findings = upgradeFindings(await sim.complete(viewCluster(admin, async () => [])));
  return findings.map(({ severity, what, remedy }) => `${severity}: ${what}: ${remedy}`).join('\n');
}

test('it names the defaults that will change, and the topics that they affect', async () => {
  const findings = await findingsOf(code.earlier);
  expect(findings).toMatch(/brokers 1, 2, 3, new topics get 3 replicas/);
  expect(findings).toMatch(/1 topic has min.insync.replicas=2 instead of 1: unset:/);
  expect(findings).toMatch(/1 topic has a retention that .*: unset:/);
  expect(findings).toMatch(/offsets of an idle group no longer expire/);
  expect(findings).not.toMatch(/warning|refused|log.retention.hours/);
});

test('it names no default that the operator has replaced, except the retention of the old shipped file', async () => {
  const findings = await findingsOf(code.earlier, {
    'default.replication.factor': 1,
    'min.insync.replicas': 1,
    'log.retention.hours': 168,
    'offsets.retention.minutes': 10_080,
  });
  expect(findings.split('\n')).toEqual([
    expect.stringContaining('log.retention.hours=168 still deletes'),
    expect.stringContaining('that this command cannot see'),
  ]);
});

test.each([
  [{ 'super.users': 'User:admin' }, /'super.users' protects nothing/],
  [
    {
      'sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.sasl_plaintext.plain.sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="secret";',
    },
    /listener PLAINTEXT admits other hosts .* the coordinator at c1:2181 admits .*network.trusted=true/,
  ],
])('it warns with the error of a broker that will not start: %j', async (settings, error) => {
  const warnings = (await findingsOf(code.earlier, settings)).split('\n').filter((line) => line.startsWith('warning'));
  expect(warnings).toEqual([
    expect.stringMatching(/^warning: after the upgrade of brokers 1, 2, 3, the start is refused/),
  ]);
  expect(warnings[0]).toMatch(error);
});

test('it says nothing about an upgraded cluster', async () => {
  expect(await findingsOf(code.current)).toBe('');
});
