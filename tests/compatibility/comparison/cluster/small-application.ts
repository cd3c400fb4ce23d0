import { randomUUID } from 'node:crypto';
import { apis } from '@naru/kafka-protocol';
import fc from 'fast-check';
import { batchOf, commit, initProducer, produce } from '../../../harness/aged/requests.ts';
import type { SmallCluster } from '../../../harness/aged/small-cluster.ts';
import { Retriable, retry, Wire } from '../../../harness/aged/wire.ts';
import { range } from '../../../harness/expensive-requests.ts';

export const topic = 'orders';
export const partitionsCount = 20;
/** The measured heap varies, so a client may have to repeat a request that fits. */
const refusalsMax = 4;

async function join(wire: Wire, type: 'consumer' | 'share', groupId: string): Promise<unknown> {
  const request = { groupId, memberId: randomUUID(), memberEpoch: 0, subscribedTopicNames: [topic] };
  const port = await wire.coordinator('group', groupId);
  if (type === 'share') return wire.call(port, apis.shareGroupHeartbeat, 1, request);
  return wire.call(port, apis.consumerGroupHeartbeat, 1, {
    ...request,
    rebalanceTimeoutMs: 60_000,
    topicPartitions: [],
  });
}

/** Each item takes between 5 and 20 kB of the heap. */
const items = {
  producers: async (wire) => produce(wire, topic, batchOf(['value'], Date.now(), await initProducer(wire))),
  offsets: (wire, id) => commit(wire, id, { topics: [topic], partitions: range(partitionsCount) }),
  'transactional ids': (wire, id) => initProducer(wire, id.padEnd(5_000, '_')),
  consumers: (wire, id) => join(wire, 'consumer', id),
  queues: (wire, id) => join(wire, 'share', id),
} satisfies Record<string, (wire: Wire, id: string) => Promise<unknown>>;

/** How many items of each kind an application creates whenever it starts. */
export type Application = Partial<Record<keyof typeof items, number>>;

export const applications: fc.Arbitrary<Application> = fc.record({
  producers: fc.integer({ min: 25, max: 40 }),
  offsets: fc.integer({ min: 1, max: 25 }),
  'transactional ids': fc.integer({ min: 1, max: 25 }),
  consumers: fc.integer({ min: 1, max: 5 }),
  queues: fc.integer({ min: 1, max: 5 }),
});

/** Repeats a request until it is served. The error codes do not tell a refusal from a failover, but a metric does. */
export function isServed(cluster: SmallCluster, request: () => Promise<unknown>): Promise<boolean> {
  const totals = new Set<string>();
  return retry(async () => {
    try {
      await request();
      return true;
    } catch (error) {
      totals.add(String(await cluster.metric('naru_memory_refusals_total')));
      if (error instanceof Retriable && totals.size > refusalsMax) return false;
      throw error;
    }
  });
}

/** Starts the application once, and returns the outcome for each kind of its state. */
export async function runApplication(cluster: SmallCluster, application: Application): Promise<[string, string][]> {
  // Each request to a broker that is down would cost a pause.
  const livePorts = cluster.ports.filter((_, i) => cluster.brokers[i]?.isUp);
  using wire = new Wire(livePorts, () => 'shop');
  const run = async ([kind, count]: [string, number]): Promise<[string, string]> => {
    for (const id of range(count).map(() => `shop-${randomUUID()}`))
      if (!(await isServed(cluster, () => items[kind as keyof Application](wire, id)))) return [kind, 'refused'];
    return [kind, 'served'];
  };
  return await Promise.all(Object.entries(application).map(run));
}
