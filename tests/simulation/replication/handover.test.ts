import { Client } from '@naru/client';
import { sleep } from '@naru/runtime';
import { describe, expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { readAll } from '../workload.ts';

const topic = 'events';
const partitions = [0, 1, 2];
/** Writes must resume within this time. */
const resumeMsMax = 10_000;
const writeIntervalMs = 400;

/** Three brokers, each of which leads one partition and follows two, and an SDK producer that writes to all of them. */
class Stage {
  readonly cluster: SimulatedCluster;
  readonly #acked = partitions.map(() => new Map<number, string>());
  readonly #ackedAtMs = partitions.map(() => 0);
  #longestGapMs = 0;
  #smallestIsr = 3;
  readonly #valueBytes = partitions.map(() => 0);
  /** Links over which connections are refused, as `b1>b2`. */
  readonly #refused = new Set<string>();

  private constructor(cluster: SimulatedCluster) {
    this.cluster = cluster;
  }

  /** Replication has its default settings. The frequent check for preferred leaders shows whether leadership flaps. */
  static async start(minIsr: number, settings: object = {}, replicas = 3, seed = 73): Promise<Stage> {
    const brokerConfig = { 'leader.imbalance.check.interval.seconds': 2, ...settings };
    const cluster = await SimulatedCluster.start({ seed, coordinators: 1, brokerConfig });
    await cluster.createTopic(topic, partitions.length, replicas, { 'min.insync.replicas': String(minIsr) });
    const stage = new Stage(cluster);
    for (const id of cluster.brokerIds) stage.#watch(id);
    const client = new Client({ bootstrapServers: 'b1:9092,b2:9092,b3:9092', runtime: cluster.client.runtime });
    // A producer has one request in flight per broker, so each partition has its own producer.
    for (const partition of partitions) void stage.#write(client, partition);
    await cluster.sim.runUntil(() => stage.#acked.every(({ size }) => size > 0));
    stage.takeLongestGapMs();
    return stage;
  }

  get smallestIsr(): number {
    return this.#smallestIsr;
  }

  /** Leader, leader epoch and ISR of every partition. */
  get states() {
    const images = this.cluster.brokers.map(({ publisher }) => publisher.image).sort((a, b) => b.zxid - a.zxid);
    return (images[0]?.topics.get(topic)?.partitions ?? []).map(({ state, stateVersion }) => {
      return { leader: state?.leader, epoch: state?.leaderEpoch, isr: state?.isr.map((m) => m.brokerId), stateVersion };
    });
  }

  /** The longest time without an acknowledgement on any partition since the previous call. */
  takeLongestGapMs(): number {
    const { nowMs } = this.cluster.sim;
    const longestMs = Math.max(this.#longestGapMs, nowMs - Math.min(...this.#ackedAtMs));
    this.#longestGapMs = 0;
    return longestMs;
  }

  run(ms: number): Promise<void> {
    return this.cluster.sim.runFor(ms);
  }

  fill(id: number): void {
    this.cluster.node(`b${id}`).disk.fillUpAfter(0);
  }

  slowDown(id: number, syncMs: number): void {
    const { disk } = this.cluster.node(`b${id}`);
    disk.times = { ...disk.times, sync: { minMs: syncMs, meanMs: 1.05 * syncMs } };
  }

  drop(from: number, to: number): void {
    this.cluster.sim.network.cut(`b${from}`, `b${to}`, { oneWay: true });
  }

  /** Gives the host of a broker a wrong MTU, while the records of these partitions exceed it. */
  dropLargePackets(id: number, direction: 'sent' | 'received' | 'both', large = partitions): void {
    const { network, nodes } = this.cluster.sim;
    for (const partition of large) this.#valueBytes[partition] = 4_000;
    for (const { name } of nodes.filter((node) => node.name !== `b${id}`)) {
      if (direction !== 'received') network.dropLargePackets(`b${id}`, name, 1_500, { oneWay: true });
      if (direction !== 'sent') network.dropLargePackets(name, `b${id}`, 1_500, { oneWay: true });
    }
  }

  refuse(from: number, to: number): void {
    this.#refused.add(`b${from}>b${to}`);
    this.cluster.sim.network.resetConnections(`b${from}`, `b${to}`);
  }

  /** Ends all faults, and checks that every broker leads and follows again, and that no record was lost. */
  async expectRecovery(): Promise<void> {
    const { cluster } = this;
    cluster.sim.network.healAll();
    this.#refused.clear();
    for (const id of cluster.brokerIds) {
      cluster.node(`b${id}`).disk.fillUpAfter(Number.POSITIVE_INFINITY);
      this.slowDown(id, 0.5);
    }
    const isQuiet = () => cluster.brokers.every(({ conditions }) => conditions.length === 0);
    const isBalanced = () => new Set(partitions.map((partition) => cluster.leaderOf(topic, partition))).size === 3;
    const isInSync = () => this.states.every(({ isr }) => isr?.length === 3);
    for (let second = 0; second < 40 && !(isInSync() && isBalanced() && isQuiet()); second++) await this.run(1_000);
    expect({ inSync: isInSync(), balanced: isBalanced(), quiet: isQuiet() }).toEqual({
      inSync: true,
      balanced: true,
      quiet: true,
    });
    await this.run(1_000);
    await this.expectReadable();
    expect(cluster.failures).toEqual([]);
  }

  async expectReadable(): Promise<void> {
    for (const [partition, acked] of this.#acked.entries()) {
      const expected = [...acked];
      const values = await this.cluster.sim.complete(readAll(this.cluster, topic, partition));
      expect(expected.filter(([offset, value]) => values.get(offset) !== value)).toEqual([]);
    }
  }

  #watch(id: number): void {
    const { network } = this.cluster.node(`b${id}`).runtime;
    const connect = network.connect.bind(network);
    const closedPort = 1;
    network.connect = (address, options) =>
      connect(this.#refused.has(`b${id}>${address.host}`) ? { ...address, port: closedPort } : address, options);
    this.cluster.broker(id).publisher.subscribe((_, { partitionsChanged }) => {
      for (const { after } of partitionsChanged) {
        this.#smallestIsr = Math.min(this.#smallestIsr, after.state?.isr.length ?? 3);
      }
    });
  }

  async #write(client: Client, partition: number): Promise<void> {
    const producer = client.producer();
    const { sim } = this.cluster;
    for (let index = 0; ; index++) {
      const value = `${partition}-${index}`.padEnd(this.#valueBytes[partition] ?? 0);
      const { offset } = await producer.send({ topic, partition, value });
      this.#acked[partition]?.set(Number(offset), value);
      this.#longestGapMs = Math.max(this.#longestGapMs, sim.nowMs - (this.#ackedAtMs[partition] ?? 0));
      this.#ackedAtMs[partition] = sim.nowMs;
      await sleep(this.cluster.client.runtime.timers, writeIntervalMs);
    }
  }
}

const faults: Readonly<Record<string, (stage: Stage) => void | Promise<void>>> = {
  'its disk is full': (stage) => stage.fill(1),
  'its syncs hang': (stage) => stage.slowDown(1, 30_000),
  'each of its syncs takes 7 s': (stage) => stage.slowDown(1, 7_000),
  'it refuses both followers': (stage) => [2, 3].forEach((id) => void stage.refuse(id, 1)),
  'it refuses one follower': (stage) => stage.refuse(2, 1),
  'both other brokers refuse it': (stage) => [2, 3].forEach((id) => void stage.refuse(1, id)),
  'packets from both other brokers are dropped': (stage) => [2, 3].forEach((id) => void stage.drop(id, 1)),
  'packets to both other brokers are dropped': (stage) => [2, 3].forEach((id) => void stage.drop(1, id)),
  'packets from one broker are dropped': (stage) => stage.drop(2, 1),
  'packets to one broker are dropped': (stage) => stage.drop(1, 3),
};

describe('writes resume on all partitions while broker 1 is impaired (row 73)', () => {
  test.each(Object.keys(faults))('%s', async (name) => {
    const stage = await Stage.start(2);
    await faults[name]?.(stage);
    await stage.run(resumeMsMax + 1_000);
    expect(stage.takeLongestGapMs()).toBeLessThan(resumeMsMax);
    const settled = stage.states;
    await stage.run(15_000);
    expect(stage.states, 'nothing flaps').toEqual(settled);
    expect(stage.takeLongestGapMs()).toBeLessThan(1_000);
    expect(stage.cluster.broker(1).conditions.map(({ name }) => name)).toContain('impaired');
    await stage.expectRecovery();
    expect(stage.smallestIsr).toBe(2);
  });

  test('with min.insync.replicas=1, a leader that no follower reaches does not continue alone', async () => {
    const stage = await Stage.start(1);
    stage.drop(2, 1);
    await stage.run(1_000);
    stage.drop(3, 1);
    await stage.run(resumeMsMax);
    expect(stage.takeLongestGapMs()).toBeLessThan(resumeMsMax);
    expect(stage.states.map(({ isr }) => isr?.toSorted())).toEqual(partitions.map(() => [2, 3]));
    expect(stage.smallestIsr).toBe(2);
  });

  test('a follower that was removed first returns when the leader loses the second one, too', async () => {
    const stage = await Stage.start(2);
    stage.drop(2, 1);
    await stage.run(resumeMsMax);
    stage.drop(3, 1);
    await stage.run(resumeMsMax + 1_000);
    expect(stage.takeLongestGapMs()).toBeLessThan(resumeMsMax);
    expect(stage.states.map(({ isr }) => isr?.toSorted())).toEqual(partitions.map(() => [2, 3]));
    await stage.expectRecovery();
  });

  test('a leader that has already shrunk the ISR to itself is replaced by an eligible replica', async () => {
    const stage = await Stage.start(2, { 'replica.lag.time.max.ms': 2_000 });
    for (const id of [2, 3]) stage.refuse(id, 1);
    await stage.run(resumeMsMax + 1_000);
    expect(stage.smallestIsr).toBe(1);
    expect(stage.takeLongestGapMs()).toBeLessThan(resumeMsMax);
    await stage.expectRecovery();
  });

  test.each([1, 2])('transactions continue when packets to broker %i are dropped', async (victim) => {
    const stage = await Stage.start(2, { 'min.insync.replicas': 2 });
    const { sim, client } = stage.cluster;
    const producer = new Client({ bootstrapServers: 'b3:9092', runtime: client.runtime }).producer({
      transactionalId: 'bank',
    });
    const transfer = (beforeCommit = () => {}) =>
      producer.transaction(async (transaction) => {
        await Promise.all(partitions.map((partition) => transaction.send({ topic, partition, value: 'transfer' })));
        beforeCommit();
      });
    await sim.complete(transfer());
    const startedMs = sim.nowMs;
    // The markers of this transaction are sent to the leader that cannot be reached.
    const cut = (): void => {
      for (const id of stage.cluster.brokerIds) if (id !== victim) stage.drop(id, victim);
    };
    await sim.complete(transfer(cut));
    await sim.complete(transfer());
    expect(sim.nowMs - startedMs).toBeLessThan(8_000);
  });

  test('an impaired replica without new records to fetch is not admitted again', async () => {
    const { cluster } = await Stage.start(2);
    await cluster.createTopic('idle', 1, 3);
    cluster.node('b1').disk.fillUpAfter(500_000);
    await cluster.sim.runFor(5_000);
    const versionOf = () => cluster.broker(2).publisher.image.topics.get('idle')?.partitions[0]?.stateVersion;
    const version = versionOf();
    await cluster.sim.runFor(2_000);
    expect(cluster.isrOf('idle', 0).toSorted()).toEqual([2, 3]);
    expect(versionOf()).toBe(version);
  });

  test('a replica with little disk space joins an ISR that is too small without it', async () => {
    const stage = await Stage.start(2);
    stage.cluster.node('b1').disk.fillUpAfter(500_000);
    await stage.run(5_000);
    stage.cluster.crashBroker(3);
    await stage.run(resumeMsMax + 1_000);
    expect(stage.takeLongestGapMs()).toBeLessThan(resumeMsMax);
    expect(stage.states.map(({ isr }) => isr?.toSorted())).toEqual(partitions.map(() => [1, 2]));
  });
});

describe('a host that drops large packets hands over its partitions (row 73)', () => {
  const cases = [1, 2, 3].flatMap((id) => (['both', 'received', 'sent'] as const).map((way) => [id, way] as const));
  test.each(cases)('broker %i, %s', async (id, direction) => {
    const stage = await Stage.start(2);
    stage.dropLargePackets(id, direction);
    await stage.run(resumeMsMax + 1_000);
    expect(stage.takeLongestGapMs()).toBeLessThan(resumeMsMax);
    expect(stage.states.map(({ leader }) => leader)).not.toContain(id);
    const settled = stage.states;
    await stage.run(40_000);
    expect(stage.states, 'nothing flaps').toEqual(settled);
    expect(stage.takeLongestGapMs()).toBeLessThan(1_000);
    const conditions = JSON.stringify(stage.cluster.brokers.map((broker) => broker.conditions));
    expect(conditions).toContain(`broker ${id} on b${id} responds only to small packets`);
    await stage.expectRecovery();
  });

  test('although only its own partition has large records', async () => {
    const stage = await Stage.start(2);
    const leaders = stage.states.map(({ leader }) => leader);
    stage.dropLargePackets(2, 'both', [leaders.indexOf(2)]);
    await stage.run(resumeMsMax + 1_000);
    expect(stage.takeLongestGapMs()).toBeLessThan(resumeMsMax);
    await stage.expectRecovery();
  });

  test.each([1, 2, 3, 4, 5, 6, 7, 8, 73])('also with two replicas and min.insync.replicas=1, seed %i', async (seed) => {
    const stage = await Stage.start(1, {}, 2, seed);
    stage.dropLargePackets(1, 'both');
    await stage.run(40_000);
    // A silent replica stays while it is the second copy, until `replica.lag.time.max.ms` has passed.
    expect(stage.takeLongestGapMs()).toBeLessThan(35_000);
    const settled = stage.states;
    await stage.run(10_000);
    expect(stage.states, 'nothing flaps').toEqual(settled);
    expect(stage.takeLongestGapMs()).toBeLessThan(1_000);
  });
});

test('a broker that is elected while its disk is full keeps running, and leads when it has space', async () => {
  const stage = await Stage.start(2);
  const { cluster } = stage;
  for (const id of cluster.brokerIds) stage.fill(id);
  await stage.run(3_000);
  cluster.crashBroker(1);
  await stage.run(10_000);
  expect(cluster.failures).toEqual([]);
  cluster.node('b1').disk.fillUpAfter(Number.POSITIVE_INFINITY);
  await cluster.restartBroker(1);
  await stage.expectRecovery();
});

const withoutEffect: Readonly<Record<string, (stage: Stage) => void | Promise<void>>> = {
  'each sync of one broker takes 3 s, without fast.failover.enable': (stage) => stage.slowDown(1, 3_000),
  'all disks become full, one shortly after the other': async (stage) => {
    for (const id of [1, 2, 3]) {
      stage.fill(id);
      await stage.run(500);
    }
  },
  'each sync of all brokers takes 8 s': (stage) => [1, 2, 3].forEach((id) => void stage.slowDown(id, 8_000)),
  'no broker reaches another one': (stage) => {
    for (const from of [1, 2, 3]) stage.drop(from, (from % 3) + 1);
  },
  'the machine of all brokers stands still for 8 s': async (stage) => {
    const nodes = ['b1', 'b2', 'b3'].map((name) => stage.cluster.node(name));
    for (const node of nodes) node.pause();
    await stage.run(8_000);
    for (const node of nodes) {
      node.resume();
      await stage.run(400);
    }
  },
};

describe('leaders and ISRs stay unchanged, and reads continue', () => {
  test.each(Object.keys(withoutEffect))('%s', async (name) => {
    const stage = await Stage.start(2, {
      'session.timeout.ms': 20_000,
      'fast.failover.enable': !name.includes('without'),
    });
    const before = stage.states;
    await withoutEffect[name]?.(stage);
    await stage.run(15_000);
    await stage.expectReadable();
    await stage.expectRecovery();
    expect(stage.states).toEqual(before);
  });
});
