import { Client } from '@naru/client';
import { silentLogger } from '@naru/observability';
import { startCluster } from '@naru/testing';
import { expect, test } from 'vitest';

const resource = { type: 'group', name: 'mailers' } as const;

/** Returns the error of a change of the delivery limit, the stored value, and the warnings of the client. */
async function setLimit(bootstrapServers: string, protocol: 'naru' | 'kafka', limit: number): Promise<unknown[]> {
  const name = 'share.delivery.count.limit';
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (_: object, message: string) => void warnings.push(message) };
  await using client = new Client({ bootstrapServers, protocol, logger });
  const [outcome] = await client
    .admin()
    .incrementalAlterConfigs([{ resource, set: { [name]: limit } }])
    .settled();
  const [described] = await client.admin().describeConfigs([resource]).settled();
  return [outcome?.error?.message, described?.entries.find((entry) => entry.name === name)?.value, ...warnings];
}

test('a value beyond the limits of the broker is stored as in release 0.3.0, with a warning', async () => {
  await using cluster = await startCluster({ brokers: 1 });
  const warning = expect.stringMatching(/must be from 2 to 10 .* the nearest limit applies/);
  expect(await setLimit(cluster.bootstrapServers, 'naru', 10)).toEqual([undefined, '10']);
  expect(await setLimit(cluster.bootstrapServers, 'naru', 20)).toEqual([undefined, '20', warning]);
  expect(await setLimit(cluster.bootstrapServers, 'kafka', 40_000)).toEqual([undefined, '40000']);
  expect(await setLimit(cluster.bootstrapServers, 'naru', 1)).toEqual([expect.stringContaining('limit'), '40000']);
});

test('a strict broker rejects that value as in release 0.4.0', async () => {
  await using cluster = await startCluster({ brokers: 1, settings: { 'group.share.strict.settings.enable': true } });
  expect(await setLimit(cluster.bootstrapServers, 'kafka', 20)).toEqual([expect.stringContaining('from 2 to 10'), '5']);
});
