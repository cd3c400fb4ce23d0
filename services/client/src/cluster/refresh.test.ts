import { createRpc } from '@naru/rpc';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { Client } from '../client.ts';
import { parseAdminConfig } from '../config.ts';
import { silentLogger } from '../logger.ts';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';
import { Cluster } from './cluster.ts';

test('a caller that receives one topic and requests the next in the same turn receives a response: 1. the refresh completes, 2. its loop ends, 3. the loop reports its end', async () => {
  const scripted = await ScriptedCluster.start(1);
  const cluster = new Cluster(
    scripted.clientNode.runtime,
    parseAdminConfig({ bootstrapServers: 'b1:9092' }, {}),
    silentLogger,
  );
  for (const name of ['a', 'b']) scripted.addTopic(name, 1);
  const deadlineMs = cluster.nowMs() + 10_000;
  // There is no await between the response and the next request.
  const both = cluster.metadata.topic('a', deadlineMs).then(() => cluster.metadata.topic('b', deadlineMs));
  expect((await scripted.run(both, 1_000)).name).toBe('b');
  await scripted.run(cluster.close());
});

test("a port that is not a broker's, such as a coordinator's, is reported as such", async () => {
  const simulation = createSimulation({ seed: 1 });
  const node = simulation.addNode('c1');
  await simulation.complete(createRpc(node.runtime).serve({ host: 'c1', port: 2181 }, []));
  const runtime = simulation.addNode('client').runtime;
  const client = new Client({ bootstrapServers: 'c1:2181', runtime, defaultApiTimeoutMs: 1_000 });
  const listed = client.admin().listTopics();
  await expect(simulation.complete(listed)).rejects.toThrow('c1:2181 (it speaks gRPC but is not a broker)');
  await simulation.complete(client.close());
});

test('a topic is reported as missing only if a broker has said so', async () => {
  const scripted = await ScriptedCluster.start(1);
  scripted.addTopic('t', 1);
  const producer = scripted.client().producer({ maxBlockMs: 500 });
  const send = (topic: string): Promise<unknown> => scripted.run(producer.send({ topic, value: 'v' }));
  await expect(send('missing')).rejects.toMatchObject({ name: 'UnknownTopicOrPartitionError' });
  scripted.node(1).pause();
  await expect(send('t')).rejects.toMatchObject({ name: 'TimeoutError', outcome: 'definite' });
});
