import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, serdes } from '@naru/client';
import type { DeployedCluster } from '../harness/aged/cluster.ts';
import { patienceMs } from '../harness/aged/wire.ts';
import { judgeDelivery } from '../harness/delivery.ts';
import { waitUntil } from '../harness/wait.ts';

const name = 'application';
const partitions = 3;

type Cluster = Pick<DeployedCluster, 'bootstrapServers' | 'client' | 'createTopics'>;

/** An idempotent producer, a transactional producer and a consumer group, none of which may see an error. */
export class Application implements AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #acknowledged: string[] = [];
  /** The values by their position, because a group may read a position again after it has lost its coordinator. */
  readonly #received = new Map<string, string>();
  readonly #errors: unknown[] = [];
  readonly #idleMs: number;
  #round = 0;
  #awaitedCount = 0;
  #client: Client | undefined;
  #stopping = new AbortController();
  #loops: Promise<unknown>[] = [];

  /** `idleMs` is the pause between the writes while no check is waiting for them. */
  constructor(cluster: Cluster, idleMs = 100) {
    this.#idleMs = idleMs;
    this.#cluster = cluster;
  }

  async start(): Promise<void> {
    if (this.#client === undefined) await this.#cluster.createTopics([name], partitions);
    const client = new Client({ bootstrapServers: this.#cluster.bootstrapServers, clientId: name, logger: false });
    this.#client = client;
    this.#stopping = new AbortController();
    this.#loops = [this.#produce(client), this.#consume(client)].map((loop) =>
      loop.catch((error) => this.#errors.push(error)),
    );
    await this.check();
  }

  async restart(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#loops);
    await this.#client?.close();
    await this.start();
  }

  /** Waits for new records in all partitions. Throws unless all acknowledged records have arrived once and in order. */
  async check(): Promise<void> {
    const count = this.#acknowledged.length + 4 * partitions;
    this.#awaitedCount = count;
    const judge = () =>
      judgeDelivery(this.#acknowledged.slice(0, count), this.#received.values(), (id) => {
        const [producer, round] = id.split(' ');
        return { id, stream: `${producer} ${Number(round) % partitions}`, sequence: Number(round) };
      });
    const hasContinued = (): boolean => this.#acknowledged.length >= count;
    await waitUntil(() => this.#errors.length > 0 || (hasContinued() && judge().lost.length === 0), patienceMs, 200);
    if (this.#errors.length > 0) throw new Error('the application has failed', { cause: this.#errors[0] });
    assert(hasContinued(), 'the application cannot write');
    assert.deepEqual(judge(), { lost: [], duplicated: [], reordered: [] });
  }

  /** Reads the topic again, which finds records that were lost after their first delivery. */
  async checkFromStart(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#loops);
    await this.#cluster.client.admin().deleteGroups([name]).orThrow();
    this.#received.clear();
    await this.restart();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopping.abort();
    await this.#client?.close({ timeoutMs: 0 }).catch(() => {});
  }

  async #produce(client: Client): Promise<void> {
    const options = { acks: 'all', deliveryTimeoutMs: patienceMs, maxBlockMs: patienceMs } as const;
    const idempotent = client.producer(options);
    const transactional = client.producer({ ...options, transactionalId: name, transactionTimeoutMs: patienceMs });
    while (!this.#stopping.signal.aborted) {
      const round = this.#round++;
      const place = { topic: name, partition: round % partitions };
      const values = [`idempotent ${round}`, `transactional ${round}`] as const;
      await Promise.all([
        idempotent.send({ ...place, value: values[0] }),
        transactional.transaction((transaction) => transaction.send({ ...place, value: values[1] })),
        sleep(this.#acknowledged.length < this.#awaitedCount ? 100 : this.#idleMs),
      ]);
      this.#acknowledged.push(...values);
    }
  }

  async #consume(client: Client): Promise<void> {
    const { signal } = this.#stopping;
    await using consumer = client.consumer({
      groupId: name,
      autoOffsetReset: 'earliest',
      isolationLevel: 'read_committed',
      value: serdes.string(),
    });
    consumer.subscribe([name]);
    try {
      for await (const { partition, offset, value } of consumer.records({ signal }))
        this.#received.set(`${partition} ${offset}`, String(value));
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }
}
