import { setTimeout as delay } from 'node:timers/promises';
import { Client, type Consumer } from '@naru/client';
import { type LocalCluster, startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import type { Figure } from '../report.ts';

const membersCount = 100;
const partitionsCount = 300;
const topic = 'shared';
const aimMs = 3_000;
const waitMsMax = 60_000;

type Protocol = 'classic' | 'consumer';

/**
 * Measures with both group protocols how long a large group takes until every member has partitions: at the start,
 * after a member has left and after one has joined.
 */
export async function benchGroups(): Promise<Figure[]> {
  await using cluster = await startLocalCluster();
  await using client = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
  await createTopic(client, { name: topic, partitions: partitionsCount, replicationFactor: 3 });
  return [...(await benchGroup(cluster, 'classic')), ...(await benchGroup(cluster, 'consumer'))];
}

async function benchGroup({ bootstrapServers }: LocalCluster, protocol: Protocol): Promise<Figure[]> {
  const figure = (what: string, value: number): Figure => {
    const name = `${protocol} group, ${membersCount} on ${partitionsCount} partitions: ${what}`;
    return { name, value, unit: 'ms', aim: { value: aimMs, bound: 'at most' } };
  };
  const members: Member[] = [];
  const add = (): void => {
    members.push(new Member(bootstrapServers, protocol));
  };
  const timed = async (change: () => Promise<void> | void): Promise<number> => {
    const startedAtMs = performance.now();
    await change();
    await untilAssigned(members);
    return performance.now() - startedAtMs;
  };
  try {
    const start = await timed(() => {
      for (let i = 0; i < membersCount; i++) add();
    });
    const leave = await timed(async () => {
      await members.pop()?.close();
    });
    const join = await timed(add);
    return [figure('all start together', start), figure('one leaves', leave), figure('one joins', join)];
  } finally {
    await Promise.all(members.map((member) => member.close()));
  }
}

/** Waits until every partition is assigned exactly once and no member is without partitions. */
async function untilAssigned(members: readonly Member[]): Promise<void> {
  const lateAt = performance.now() + waitMsMax;
  for (;;) {
    const owned = members.map((member) => member.consumer.assignment());
    const all = new Set(owned.flat().map(({ partition }) => partition));
    const total = owned.reduce((sum, partitions) => sum + partitions.length, 0);
    if (all.size === partitionsCount && total === partitionsCount && owned.every(({ length }) => length > 0)) return;
    if (performance.now() > lateAt) throw new Error(`the group has ${all.size} of ${partitionsCount} partitions`);
    await delay(10);
  }
}

class Member {
  readonly #client: Client;
  readonly consumer: Consumer;
  readonly #polling: Promise<void>;
  #isClosing = false;

  constructor(servers: string, protocol: Protocol) {
    this.#client = new Client({ 'bootstrap.servers': servers });
    this.consumer = this.#client.consumer({ groupId: `bench-${protocol}`, groupProtocol: protocol });
    this.#polling = this.#poll();
  }

  async #poll(): Promise<void> {
    await this.consumer.subscribe([topic]);
    while (!this.#isClosing) await this.consumer.poll(100);
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    await this.#polling;
    await this.consumer.close();
    await this.#client.close();
  }
}
