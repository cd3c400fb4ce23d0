import { appendFileSync } from 'node:fs';
import { Client } from '@naru/client';
import { expect, it } from 'vitest';
import { ApacheKafka } from '../../harness/apache-kafka.ts';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import { KafkaRelease } from '../../harness/kafka-release.ts';
import { freePort } from '../../harness/ports.ts';
import { ConnectCluster, WorkerProcess } from '../harness/worker-process.ts';
import { readValues } from '../read-topic.ts';
import { Counter, distributed, expectConsecutive, growingCounts, patiently, slow } from './counting.ts';
import { javaOptions, javaWorker } from './java-worker.ts';

const properties = `offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
group.initial.rebalance.delay.ms=0
auto.create.topics.enable=false
`;

it('runs an exactly-once source and a sink on the brokers of Apache Kafka', slow, async ({ skip }) => {
  const classPath = await ifAvailable(() => new KafkaRelease('4.4.0').classPath());
  if (classPath instanceof Unavailable) return skip(classPath.message);
  using counter = new Counter();
  await using kafka = await ApacheKafka.start({ classPath, javaOptions, nodes: 1, properties });
  await using client = new Client({ bootstrapServers: kafka.bootstrapServers, logger: false });
  await using a = new WorkerProcess(await freePort());
  await using b = new WorkerProcess(await freePort());
  const options = distributed({ 'exactly.once.source.support': 'enabled' });
  await Promise.all([a, b].map((worker) => worker.launch(kafka.bootstrapServers, options)));
  await counter.put(b, 2);
  await counter.untilShared([a, b], 1);
  await growingCounts(client, 2);
  expect(await client.admin().listGroups()).toMatchObject([{ groupId: 'connect', protocolType: 'connect' }]);
  expect(await a.stop()).toBe(0);
  await counter.untilShared([b], 2);
  for (const counts of await growingCounts(client, 2)) expectConsecutive(counts);
  await b.putConnector('out', { 'connector.class': 'FileStreamSink', topics: 'counts' });
  await b.until('the sink prints the records', () => /^5$/m.test(b.output));
});

it("does not join Java's worker, and continues its connectors after it has stopped", slow, async ({ skip }) => {
  const options = await ifAvailable(javaWorker);
  if (options instanceof Unavailable) return skip(options.message);
  await using cluster = await ConnectCluster.start();
  const java = await cluster.startWorker(options);
  const file = `${java.directory}/in.txt`;
  const lines = () => expect.poll(() => readValues(cluster.client, 'lines'), patiently);
  appendFileSync(file, 'one\n');
  await java.putConnector('in', { 'connector.class': 'FileStreamSource', file, topic: 'lines' });
  await lines().toEqual(['"one"']);
  await expect(cluster.startWorker(distributed())).rejects.toThrow("Java's workers use the group connect");
  await java.stop();
  appendFileSync(file, 'two\n');
  const successor = await cluster.startWorker(distributed());
  await lines().toEqual(['"one"', '"two"']);
  expect(successor.output).not.toContain('skipped an invalid record');
});
