import { join } from 'node:path';
import { Client } from '@naru/client';
import { onTestFinished } from 'vitest';
import { checkOutRelease } from '../compatibility/release-code.ts';
import type { Release } from '../compatibility/releases.ts';
import { freePortOffset } from '../harness/ports.ts';
import { RollingNodes } from './rolling-nodes.ts';

/** Starts a coordinator, and broker 1 with an earlier release. `run` starts or restarts a broker with either code. */
export async function startMixedNodes(release: Release): Promise<{
  client: Client;
  nodes: RollingNodes;
  run: (id: number, code: 'earlier' | 'current') => Promise<unknown>;
}> {
  const nodes = new RollingNodes();
  onTestFinished(() => nodes.close());
  const offset = await freePortOffset(6, 3);
  const port = (base: number, id = 1): number => base + 10 * (id - 1) + offset;
  const earlier = join(checkOutRelease(release), 'bin/naru');
  await nodes.restart('coordinator', 1, {
    'node.id': 1,
    'data.dir': `${nodes.folder}/coordinator`,
    'client.port': port(2181),
    'peer.port': port(2888),
    'metrics.port': port(9434),
    members: `1@localhost:${port(2888)}:${port(2181)}`,
  });
  const run = async (id: number, code: 'earlier' | 'current'): Promise<unknown> => {
    const settings = {
      'broker.id': id,
      'log.dirs': `${nodes.folder}/broker-${id}`,
      listeners: `PLAINTEXT://localhost:${port(9092, id)}`,
      'coordinator.connect': `localhost:${port(2181)}`,
      'metrics.port': port(9404, id),
      'min.insync.replicas': 1,
      'offsets.topic.num.partitions': 1,
      'offsets.topic.replication.factor': 1,
    };
    await nodes.stop('broker', id);
    return nodes.restart('broker', id, settings, 'SIGTERM', code === 'earlier' ? earlier : undefined);
  };
  await run(1, 'earlier');
  const client = new Client({ bootstrapServers: `localhost:${port(9092)}`, logger: false });
  onTestFinished(() => client.close());
  return { client, nodes, run };
}
