import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { apis, encodeRequest } from '@naru/kafka-protocol';
import { expect, onTestFinished, test } from 'vitest';
import { produce } from '../harness/aged/requests.ts';
import { SmallCluster } from '../harness/aged/small-cluster.ts';
import { host, Line, retry, Wire } from '../harness/aged/wire.ts';
import { zerosBatch } from '../harness/expensive-requests.ts';

const root = join(import.meta.dirname, '../..');
const nodeOptions = `--import=${join(root, 'tests/harness/memory/pretended-container.ts')}`;
const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000_000 }];
const fetch = { maxWaitMs: 500, minBytes: 1, topics: [{ topic: 'large', partitions }] };

test.skipIf(process.platform !== 'linux')(
  'responses that wait in the kernel fill a container only until their readers are closed',
  { timeout: 300_000 },
  async () => {
    await using cluster = await SmallCluster.prepare({ root, heapMiB: 128 }, [{ root, heapMiB: 160, nodeOptions }]);
    await cluster.start();
    const port = cluster.ports[0] as number;
    using wire = new Wire(cluster.ports, () => 'other');
    const create = (name: string, numPartitions: number) =>
      wire.call(port, apis.createTopics, 7, {
        topics: [{ name, numPartitions, replicationFactor: 1 }],
        timeoutMs: 60_000,
      });
    const share = async () => (await cluster.metric('naru_memory_budget_ratio'))[0] as number;
    await retry(() => create('large', 1));
    await retry(() => produce(wire, 'large', zerosBatch(1_000_000, 1, 'none')));
    const idle = new Line(connect(port, host));
    const sockets: Socket[] = [idle.socket];
    onTestFinished(() => void sockets.map((socket) => socket.destroy()));
    await idle.call(apis.fetch, 11, fetch, 'idle');

    while ((await share()) < 0.95) {
      expect(sockets.length, 'the budget notices the sockets').toBeLessThan(600);
      for (let i = 0; i < 20; i++) {
        const socket = connect(port, host).on('error', () => {});
        socket.write(Buffer.concat(encodeRequest(apis.fetch, 11, 1, 'stalled', fetch)));
        sockets.push(socket);
      }
      await sleep(250);
    }
    await expect(create('later', 200)).rejects.toThrow('THROTTLING_QUOTA_EXCEEDED');
    await create('small', 1);

    await expect.poll(share, { timeout: 120_000, interval: 500 }).toBeLessThan(0.73);
    await create('later', 200);
    await idle.call(apis.fetch, 11, fetch, 'idle');
  },
);
