import { setTimeout as sleep } from 'node:timers/promises';
import { type BrokerLoad, Client, type RebalancePlan } from '@naru/client';
import { defaultRebalanceThrottle } from '@naru/client/internal';
import type { ClusterSnapshot } from '../../services/client/src/admin/rebalance/placement.ts';
import { planRebalance } from '../../services/client/src/admin/rebalance/planner.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { atLeast, atMost, type Figure, quantile } from '../report.ts';
import { runWorkload } from '../worker.ts';

const topic = 'moved';
const partitions = 12;

/** The planner alone, and a rebalance onto a fourth broker while a producer writes, at two throttles. */
export async function benchRebalance(scale: number): Promise<Figure[]> {
  const figures = [...planFigures(3, 1), ...planFigures(48, 12)];
  for (const share of [1, 0.2]) figures.push(...(await moveFigures(scale, share * defaultRebalanceThrottle)));
  return figures;
}

/** 10,000 partitions in 200 topics, with sizes from 1 MB to 10 GB. The larger cluster has three racks. */
function planFigures(old: number, added: number): Figure[] {
  const spread = (i: number): number => (i * 0.618_033_988_75) % 1;
  const cluster: ClusterSnapshot = {
    brokers: Array.from({ length: old + added }, (_, id) => {
      return { id, rack: added % 3 === 0 ? `zone-${id % 3}` : undefined, disks: undefined };
    }),
    partitions: Array.from({ length: 10_000 }, (_, i) => {
      const index = Math.floor(i / 50);
      const replicas = [0, 1, 2].map((k) => (i + k) % old);
      const sizeBytes = Math.round(10 ** (6 + 3.5 * spread(index) + 0.5 * spread(i)));
      return { topic: `t${index}`, partition: i % 50, replicas, isr: replicas, leader: replicas[0], sizeBytes };
    }),
    drained: [],
  };
  const startMs = performance.now();
  const plan = planRebalance(cluster, { kind: 'rebalance' });
  const planMs = performance.now() - startMs;
  const name = `plan for 10,000 partitions, ${old} to ${old + added} brokers`;
  const unevenness = (key: Measure): number =>
    100 * Math.max(...plan.brokers.map(({ after }) => Math.abs(after[key] / meanOf(plan, key) - 1)));
  const movedShare = (100 * plan.bytesToMove) / (added * meanOf(plan, 'bytes'));
  return [
    { name, value: planMs, unit: 'ms', aim: atMost(1_000) },
    { name: `${name}: bytes, distance from even`, value: unevenness('bytes'), unit: '%', aim: atMost(10) },
    { name: `${name}: leaders, distance from even`, value: unevenness('leaders'), unit: '%', aim: atMost(10) },
    { name: `${name}: bytes moved, of the new brokers' share`, value: movedShare, unit: '%' },
  ];
}

type Measure = Exclude<keyof BrokerLoad, 'diskUse'>;

function meanOf({ brokers }: RebalancePlan, key: Measure): number {
  return brokers.reduce((sum, { after }) => sum + after[key], 0) / brokers.length;
}

async function moveFigures(scale: number, throttle: number): Promise<Figure[]> {
  await using cluster = await startLocalCluster({ brokers: 4 });
  await using client = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
  const admin = client.admin();
  const assignments = Array.from({ length: partitions }, (_, i) => [0, 1, 2].map((k) => 1 + ((i + k) % 3)));
  await admin.createTopics([{ name: topic, assignments }]).orThrow();
  const settings = { 'batch.size': 65_536, 'linger.ms': 5, acks: 'all' };
  const records = Math.round(800_000 * scale);
  await runWorkload(cluster.bootstrapServers, { kind: 'produce', topic, records, recordBytes: 1_024, settings });
  const producer = client.producer({ acks: 'all' });
  const value = 'x'.repeat(100);
  /** Sends on a timer, without waiting for acknowledgements, so that a stall counts for every record that it delays. */
  const p99During = async (work: Promise<unknown>): Promise<number> => {
    const latencies: Promise<number>[] = [];
    const timer = setInterval(() => {
      const sentMs = performance.now();
      const sent = producer.send({ topic, partition: latencies.length % partitions, value });
      latencies.push(sent.then(() => performance.now() - sentMs));
    }, 4);
    await work.finally(() => clearInterval(timer));
    return quantile(Float64Array.from(await Promise.all(latencies)).sort(), 0.99);
  };
  await p99During(sleep(4_000 * scale));
  const usualMs = await p99During(sleep(12_000 * scale));
  const plan = await admin.rebalancer.plan({ kind: 'rebalance' });
  const startMs = performance.now();
  await admin.rebalancer.start(plan, { throttle });
  const movingMs = await p99During(admin.rebalancer.wait({ intervalMs: 200 }));
  const copiedBytes = Math.max(...plan.brokers.map(({ incomingBytes }) => incomingBytes));
  return [
    {
      name: `rate of a rebalance at ${throttle / 2 ** 20} MiB/s`,
      value: copiedBytes / (performance.now() - startMs) / 1_000,
      unit: 'MB/s',
      limit: { name: 'the throttle', value: throttle / 1e6 },
      aim: [atLeast(0.9, 'limit'), atMost(1.1, 'limit')],
    },
    {
      name: `produce p99 during a rebalance at ${throttle / 2 ** 20} MiB/s, acks=all`,
      value: movingMs,
      unit: 'ms',
      limit: { name: 'before the rebalance', value: usualMs },
      aim: atMost(2, 'limit'),
      note: 'default producer, 250 records/s to the partitions that move',
    },
  ];
}
