import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@naru/client';
import { type LocalCluster, startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { type Figure, quantile } from '../report.ts';
import { runWorkload } from '../worker.ts';

/** Bytes per second. */
const quota = 1_000_000;
/**
 * The rate that the greedy client offers. A higher rate would only measure how the clients and the broker share the
 * cores.
 */
const offered = 10 * quota;
const recordBytes = 1_000;
const rounds = 5;
const measuredSeconds = 4;
/** During this time, the greedy client uses up its burst allowance. */
const leadSeconds = 2;
/** A client can accumulate one second of its quota. The default of ten seconds would lengthen the warm-up. */
const brokerSettings = { 'quota.window.num': '2' };
const perSecond = 400;
/** `request_percentage` of a client. */
const percent = 2;

/** The load that runs next to the measured client. */
const situations = ['alone', 'unlimited', 'limited'] as const;
type Situation = (typeof situations)[number];

interface Measured {
  /** The latency of the measured client, in milliseconds. */
  readonly p99: number;
  /** The throughput of the greedy client, in bytes per second. */
  readonly rate: number;
  readonly broker: LoopTime;
}

/**
 * How the broker's event loop spent its time, in milliseconds per second. NaN if the operating system does not report
 * it.
 */
interface LoopTime {
  readonly busy: number;
  /** The time in which the broker was runnable but waited for a core. */
  readonly waiting: number;
}

/**
 * One client offers ten times its quota. Measures the throughput of that client and the latency of another client. The
 * situations alternate and are compared within a round, because other load on the machine affects all of them. The
 * latencies are meaningful only if the broker rarely waits for a core.
 */
export async function benchQuotas(): Promise<Figure[]> {
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1, brokerSettings });
  const pid = cluster.supervisor.statuses.find(({ name }) => name === 'broker-1')?.pid as number;
  await using client = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
  for (const name of ['calm', 'unlimited', 'limited']) {
    await createTopic(client, { name, partitions: 1, replicationFactor: 1 });
  }
  const change = { entity: { clientId: 'limited' }, set: { producer_byte_rate: quota } };
  await client.admin().alterClientQuotas([change]).orThrow();
  const results: Record<Situation, Measured>[] = [];
  for (let round = 0; round <= rounds; round++) {
    const measured: Partial<Record<Situation, Measured>> = {};
    // The order rotates, so that no situation always follows a heavy load.
    for (let i = 0; i < situations.length; i++) {
      const situation = situations[(round + i) % situations.length] as Situation;
      measured[situation] = await measure(cluster.bootstrapServers, situation, pid);
    }
    // The first round warms up the broker.
    if (round > 0) results.push(measured as Record<Situation, Measured>);
  }
  return [...figures(results), await timeFigure(cluster)];
}

async function measure(servers: string, situation: Situation, pid: number): Promise<Measured> {
  const greedy =
    situation === 'alone'
      ? undefined
      : runWorkload(servers, {
          kind: 'offer',
          topic: situation,
          recordBytes,
          perSecond: offered / recordBytes,
          seconds: leadSeconds + measuredSeconds,
          ignoredSeconds: leadSeconds,
          settings: { 'client.id': situation },
        });
  if (greedy !== undefined) await sleep(leadSeconds * 1_000);
  const loopTime = watchLoop(pid);
  const { p99 } = await runWorkload(servers, {
    kind: 'produce-latency',
    topic: 'calm',
    recordBytes: 100,
    perSecond,
    records: measuredSeconds * perSecond,
    settings: { 'linger.ms': 0 },
  });
  const broker = loopTime();
  const sent = await greedy;
  return { p99, rate: sent === undefined ? 0 : sent.bytes / sent.seconds, broker };
}

/** One client requests metadata continuously, far above its `request_percentage` quota. */
async function timeFigure({ bootstrapServers, layout }: LocalCluster): Promise<Figure> {
  await using client = new Client({ 'bootstrap.servers': bootstrapServers, 'client.id': 'curious' });
  const admin = client.admin();
  await createTopic(client, { name: 'wide', partitions: 100, replicationFactor: 1 });
  await admin.alterClientQuotas([{ entity: { clientId: 'curious' }, set: { request_percentage: percent } }]).orThrow();
  let isOver = false;
  const ask = async (): Promise<void> => {
    while (!isOver) await admin.describeTopics(['wide']);
  };
  const asking = Promise.all(Array.from({ length: 10 }, ask));
  await sleep(leadSeconds * 1_000);
  const port = 9404 + layout.portOffset;
  const [before, fromMs] = [await busyMs(port), performance.now()];
  await sleep(4 * measuredSeconds * 1_000);
  const share = (100 * ((await busyMs(port)) - before)) / (performance.now() - fromMs);
  isOver = true;
  await asking;
  return {
    name: 'share of request_percentage used by a client that sends continuously',
    value: (100 * share) / percent,
    unit: '%',
    aim: { value: 105, bound: 'at most' },
  };
}

/** Returns the time that the broker has spent on metadata requests. */
async function busyMs(port: number): Promise<number> {
  const page = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  const sum = /^kafka_network_requestmetrics_localtimems_sum\{[^}]*request="Metadata"[^}]*\} (\S+)/m.exec(page);
  return Number(sum?.[1]);
}

/** Returns a function that reports the times since this call. */
function watchLoop(pid: number): () => LoopTime {
  const read = (): readonly number[] => {
    try {
      // The nanoseconds that the main thread has spent running and waiting for a core.
      return readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8').split(' ').map(Number);
    } catch {
      return [];
    }
  };
  const [startedAtMs, [busyBefore = Number.NaN, waitingBefore = Number.NaN]] = [performance.now(), read()];
  return () => {
    const [busy = Number.NaN, waiting = Number.NaN] = read();
    const nanoseconds = (performance.now() - startedAtMs) * 1_000;
    return { busy: (busy - busyBefore) / nanoseconds, waiting: (waiting - waitingBefore) / nanoseconds };
  };
}

function figures(results: readonly Record<Situation, Measured>[]): Figure[] {
  const median = (of: (result: Record<Situation, Measured>) => number): number =>
    quantile(Float64Array.from(results.map(of)).sort(), 0.5);
  const slower = (situation: Situation) => median((one) => one[situation].p99 / one.alone.p99);
  const busy = (situation: Situation) => median((one) => one[situation].broker.busy);
  const aloneMs = median(({ alone }) => alone.p99).toFixed(1);
  const waiting = median(({ alone }) => alone.broker.waiting / 10).toFixed(0);
  return [
    {
      name: 'share of producer_byte_rate used by a client that offers ten times as much',
      value: median(({ limited }) => (100 * limited.rate) / quota),
      unit: '%',
      aim: { value: 105, bound: 'at most' },
    },
    {
      name: 'p99 of another producer beside it, of that alone',
      value: slower('limited'),
      unit: 'times',
      aim: { value: 2, bound: 'at most' },
      note: `${slower('unlimited').toFixed(1)} without the quota; alone ${aloneMs} ms, ${waiting} % of the time no free core`,
    },
    {
      name: 'work of the broker for both, of that for the other alone',
      value: busy('limited') / busy('alone'),
      unit: 'times',
      note: `${(busy('unlimited') / busy('alone')).toFixed(1)} without the quota`,
    },
  ];
}
