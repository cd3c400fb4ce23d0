import { describe, expect, test } from 'vitest';
import { ConfigError } from '../errors.ts';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';
import type { Producer } from './producer.ts';

async function startCluster(partitions = 1): Promise<ScriptedCluster> {
  const cluster = await ScriptedCluster.start(1);
  cluster.addTopic('t', partitions);
  return cluster;
}

describe('the input of a producer', () => {
  test('unknown settings are rejected with a suggestion, and both spellings are accepted', async () => {
    const cluster = await startCluster();
    const client = cluster.client();
    expect(() => client.producer({ 'linger.msx': 5 } as never)).toThrow(/linger\.msx.*did you mean 'linger\.ms'/);
    expect(() => client.producer({ acks: '2' })).toThrow(ConfigError);
    expect(() => cluster.client({ bootstrapServers: 'nowhere' }).producer()).toThrow(/nowhere/);
    expect(client.producer({ 'linger.ms': '7' })).toBeDefined();
  });

  test('a value that is neither text nor bytes needs a serializer', async () => {
    const cluster = await startCluster();
    const producer = cluster.client().producer() as Producer<string, string>;
    const sent = producer.send({ topic: 't', value: 5 as never });
    await expect(sent).rejects.toMatchObject({ name: 'SerializationError' });
  });

  test('serializers receive topic and headers; partitioners receive the bytes', async () => {
    const cluster = await startCluster(3);
    const seen: unknown[] = [];
    const producer = cluster.client().producer<string, { n: number }>({
      value: { serialize: (value, { topic }) => Buffer.from(`${topic}:${JSON.stringify(value)}`) },
      partitioner: ({ value, partitionsCount, available }) => {
        seen.push([Buffer.from(value as Uint8Array).toString(), partitionsCount, available]);
        return 2;
      },
    });
    await cluster.run(producer.send({ topic: 't', value: { n: 1 } }));
    expect(seen).toEqual([['t:{"n":1}', 3, [0, 1, 2]]]);
    expect(cluster.log('t', 2).values).toEqual(['t:{"n":1}']);
  });
});
