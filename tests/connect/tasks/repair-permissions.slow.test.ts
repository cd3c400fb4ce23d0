import { join } from 'node:path';
import { expect, it } from 'vitest';
import { sink, source } from '../../../services/connect/src/index.ts';
import { startTestWorker } from '../../../services/connect/src/testing/test-worker.ts';
import { startSharedCluster } from '../../harness/shared-cluster.ts';
import { slow } from '../worker/counting.ts';
import { eventually } from './fixture.ts';

it('keeps tasks running whose worker may not announce repairs or store warnings', slow, async () => {
  await using cluster = await startSharedCluster({
    brokers: 1,
    brokerSettings: { 'offsets.topic.num.partitions': '1' },
  });
  await cluster.addUser(
    'narrow',
    ['all', { type: 'topic', name: 'rows' }],
    ['all', { type: 'group', name: 'connect-out' }],
  );
  const properties = {
    'bootstrap.servers': cluster.bootstrapServers,
    'security.protocol': 'SASL_SSL',
    'ssl.truststore.location': join(cluster.dataDirectory, 'security/ca.pem'),
    'sasl.mechanism': 'SCRAM-SHA-512',
    'sasl.username': 'narrow',
    'sasl.password': cluster.passwordOf('narrow'),
    'offset.storage.topic': 'offsets',
  };
  const received: unknown[] = [];
  const connectors = {
    In: source({
      config: {},
      repairsTables: true,
      async *read({ repairs }) {
        await repairs?.begin('rows', ['t']);
        yield { topic: 'rows', value: 'row' };
      },
    }),
    Out: sink({
      config: {},
      start: ({ warnings }) => ({
        async put(records) {
          await warnings?.raise({ id: 'w', message: 'only in the log' });
          received.push(await warnings?.list(), records[0]?.value);
        },
      }),
    }),
  };
  await using standalone = await startTestWorker({ properties, connectors });
  await using distributed = await startTestWorker({ properties, connectors, groupId: 'g' });
  const task = await standalone.start({ name: 'in', 'connector.class': 'In' });
  await eventually(() => expect(task.topics, standalone.logs()).toEqual(['rows']));
  expect((await standalone.worker.notes('in').read()).warnings).toMatchObject([
    { id: 'unannounced:rows', repair: ['t'] },
  ]);
  await distributed.start({ name: 'out', 'connector.class': 'Out', topics: 'rows' });
  await eventually(() => expect(received).toEqual([[], 'row']));
  expect(distributed.logs()).toContain('only in the log');
});
