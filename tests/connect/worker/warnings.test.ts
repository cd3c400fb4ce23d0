import { expect, it } from 'vitest';
import { createTopic } from '../../harness/topics.ts';
import { ConnectCluster } from '../harness/worker-process.ts';
import { distributed, patiently, slow } from './counting.ts';

it('shows the gap and the standstill of a blocked thread in the status and the metrics', slow, async () => {
  await using cluster = await ConnectCluster.start();
  await createTopic(cluster.client, { name: 'rows', partitions: 1 });
  await using producer = cluster.client.producer();
  await producer.send({ topic: 'rows', value: 'a' });
  const worker = await cluster.startWorker(distributed({ isolation: 'thread', 'offset.flush.interval.ms': 100 }));
  const config = { 'connector.class': 'stuck.mjs', topics: 'rows', 'value.converter': 'StringConverter' };
  await worker.putConnector('stuck', { ...config, 'standstill.timeout.ms': 1_000 });
  const status = async () => (await worker.request('GET', '/connectors/stuck/status')).body;
  await expect.poll(status, patiently).toMatchObject({
    tasks: [{ state: 'RUNNING' }],
    warnings: [{ id: 'standstill:0' }, { id: 'gap:lost', message: 'a value is lost: row 7' }],
  });
  const metrics = async () => (await worker.request('GET', '/metrics')).body;
  await expect.poll(metrics, patiently).toContain('naru_connect_gaps{connector="stuck"} 1');
  expect(await metrics()).toContain('naru_connect_connectors_with_warnings 1');
  expect(await metrics()).toContain('naru_connect_task_standstill{connector="stuck",task="0"} 1');
  await worker.request('DELETE', '/connectors/stuck/warnings/gap:lost');
  await expect.poll(metrics, patiently).toContain('naru_connect_gaps{connector="stuck"} 0');
});
