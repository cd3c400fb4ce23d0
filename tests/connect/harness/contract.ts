/**
 * The contract of all connectors: after kill -9 of the worker and of the external server, no record is missing, the
 * records of each key are in order, and duplicates occur only where the connector's page allows them.
 *
 * Each kill happens after some records have arrived and before the last ones are written. It is therefore in the
 * middle of the transfer at any speed of the machine.
 */
import type { ConsumerRecord } from '@naru/client';
import { createTopic } from '../../harness/topics.ts';
import { waitUntil } from '../../harness/wait.ts';
import { type Arrival, Arrivals, type Item, items, type Promised } from './items.ts';
import type { ConnectCluster, Settings, WorkerOptions, WorkerProcess } from './worker-process.ts';

export type { Arrival, Item };

/** The number of records. Set `NARU_CONTRACT_RECORDS` to a lower number while you work on a connector. */
export const contractRecords: number = Number(process.env.NARU_CONTRACT_RECORDS ?? 100_000);
/** The time limit for a test that checks the contract. */
export const contractTimeoutMs = 900_000;
/** Less than the limit of the test, so that a failure shows the worker's log. */
const transferTimeoutMs = 600_000;

interface Contract extends Promised {
  /** The name of the connector. Each check on a cluster needs its own name. */
  readonly name: string;
  /** The settings of the connector, without `name`. */
  readonly config: Settings;
  readonly worker?: Omit<WorkerOptions, 'connectors'>;
  /** The external system, such as a `ServerProcess`. Only a connector without a server omits it. */
  readonly server?: { kill(): Promise<void>; start(): Promise<void> };
  /** The default is `contractRecords`. */
  readonly records?: number;
}

/** The suite creates the topic `name`, and sets `topics`. Keys are strings, and values are items as JSON. */
export interface SinkContract extends Contract {
  /** The default is 3. */
  readonly partitions?: number;
  /** Writes the values in `JsonConverter`'s envelope with a schema, and enables `schemas.enable`. */
  readonly hasSchema?: boolean;
  /** Returns all items of the target, with those of each key in the order in which the target received them. */
  read(): Promise<Iterable<Arrival>>;
  /** Returns a number that grows when new records arrive. Provide it if `read` is expensive. An error counts as 0. */
  count?(): Promise<number>;
}

export interface SourceContract extends Contract {
  /** The topic that the connector writes to. The suite creates it. */
  readonly topic: string;
  /** The default is 1, because the records of some sources have no key. */
  readonly partitions?: number;
  /** Makes the items durable in the origin, in order. The calls do not overlap, and the server is running. */
  write(items: readonly Item[]): Promise<void>;
  /** Set if `write` sends to the worker, and retries until the worker is back. */
  readonly isPushed?: boolean;
  /** Returns the item of a record, or undefined to ignore the record. By default, the value is the item as JSON. */
  decode?(record: ConsumerRecord): Arrival | undefined;
}

/** The two ends of a transfer. */
interface Transfer {
  write(items: readonly Item[]): Promise<void>;
  count(): Promise<number>;
  /** Writes the items while the server is down. */
  duringOutage?(items: readonly Item[]): Promise<void>;
  readonly isPushed?: boolean | undefined;
}

const schema = {
  type: 'struct',
  name: 'Item',
  fields: Object.entries({ id: 'int32', key: 'string', text: 'string' }).map(([field, type]) => ({ field, type })),
};

/** Throws if the sink violates the contract. */
export async function checkSink(cluster: ConnectCluster, contract: SinkContract): Promise<void> {
  const { name: topic, partitions = 3, hasSchema = false, records = contractRecords } = contract;
  await createTopic(cluster.client, { name: topic, partitions });
  await using producer = cluster.client.producer();
  await using admin = cluster.client.admin();
  let written = 0;
  const write = async (batch: readonly Item[]): Promise<void> => {
    const encode = (payload: Item): string => JSON.stringify(hasSchema ? { schema, payload } : payload);
    await producer.sendMany(batch.map((item) => ({ topic, key: item.key, value: encode(item) })));
    written += batch.length;
  };
  const isCommitted = async (): Promise<boolean> => {
    const committed = await admin.listGroupOffsets(`connect-${topic}`);
    return committed.reduce((sum, { offset }) => sum + Number(offset ?? 0), 0) === written;
  };
  const count = async (): Promise<number> => contract.count?.() ?? [...(await contract.read())].length;
  const converter = { 'value.converter': 'JsonConverter', 'value.converter.schemas.enable': String(hasSchema) };
  const config = { topics: topic, ...(hasSchema ? converter : {}), ...contract.config };
  await using worker = await startConnector(cluster, { ...contract, config });
  await transferWithKills(cluster, worker, contract, {
    write,
    count: () => count().catch(() => 0),
    async duringOutage(batch) {
      const logged = worker.output.length;
      await write(batch);
      // Lets the task run into the outage. The result of the check does not depend on whether it does.
      await waitUntil(async () => worker.output.length > logged || (await isCommitted()), 10_000, 50);
    },
  });
  // A committed offset is the sink's claim that the target has the record.
  await worker.until('the sink has committed all offsets', isCommitted, transferTimeoutMs);
  await worker.kill();
  const arrivals = new Arrivals(records, contract);
  for (const arrival of await contract.read()) arrivals.add(arrival);
  arrivals.checkComplete();
}

/** Throws if the source violates the contract. */
export async function checkSource(cluster: ConnectCluster, contract: SourceContract): Promise<void> {
  const { topic, partitions = 1, records = contractRecords } = contract;
  const { decode = ({ value }) => JSON.parse(String(value)) as Item } = contract;
  await createTopic(cluster.client, { name: topic, partitions });
  await using consumer = cluster.client.consumer({
    autoOffsetReset: 'earliest',
    isolationLevel: 'read_committed',
    maxPollRecords: records,
    fetchMaxWaitMs: 50,
  });
  const assigned = Array.from({ length: partitions }, (_, partition) => ({ topic, partition }));
  consumer.assign(assigned);
  const arrivals = new Arrivals(records, contract);
  const count = async (): Promise<number> => {
    for (const record of await consumer.poll(50)) {
      const arrival = decode(record);
      if (arrival !== undefined) arrivals.add(arrival);
    }
    return arrivals.distinct;
  };
  await using worker = await startConnector(cluster, contract);
  await transferWithKills(cluster, worker, contract, { write: contract.write, count, isPushed: contract.isPushed });
  await worker.until('no record is missing', async () => (await count()) === records, transferTimeoutMs);
  // Duplicates can follow the last new record.
  await worker.stop();
  for (const end of await consumer.endOffsets(assigned))
    await worker.until('the topic is read', async () => {
      if ((await consumer.position(end)) >= end.offset) return true;
      await count();
      return false;
    });
  arrivals.checkComplete();
}

async function startConnector(cluster: ConnectCluster, contract: Contract): Promise<WorkerProcess> {
  const { name, config, worker: options = {} } = contract;
  if (options.mode !== 'distributed') return cluster.startWorker({ ...options, connectors: [{ name, ...config }] });
  const worker = await cluster.startWorker({ ...options, settings: { ...options.settings, 'group.id': name } });
  await worker.putConnector(name, config);
  return worker;
}

async function transferWithKills(
  cluster: ConnectCluster,
  worker: WorkerProcess,
  { name, server, records = contractRecords }: Contract,
  { write, count, duringOutage, isPushed = false }: Transfer,
): Promise<void> {
  let next = 0;
  const upTo = (share: number): Item[] => {
    const batch = items(next, Math.round(records * share));
    next += batch.length;
    return batch;
  };
  const untilMoreThan = (before: number): Promise<void> =>
    worker.until('more records arrive', async () => (await count()) > before);
  await worker.untilTasks(name, 'RUNNING');
  await write(upTo(0.2));
  await untilMoreThan(0);
  // The restart should continue from a stored offset. The result of the check does not depend on whether it does.
  const offsets = () => worker.request<{ offsets?: unknown[] }>('GET', `/connectors/${name}/offsets`);
  if (!isPushed) await waitUntil(async () => Boolean((await offsets()).body.offsets?.length), 10_000, 50);

  const beforeKill = await count();
  const killWorker = async (): Promise<void> => {
    await untilMoreThan(beforeKill);
    await worker.kill();
    for (const group of [name, `connect-${name}`]) await cluster.expireMembers(group);
    if (isPushed) await worker.start();
  };
  await Promise.all([write(upTo(0.45)), killWorker()]);

  const beforeRestart = await count();
  await write(upTo(0.5));
  if (!isPushed) await worker.start();
  await write(upTo(0.75));
  await untilMoreThan(beforeRestart);
  if (server !== undefined) {
    await server.kill();
    await duringOutage?.(upTo(0.8));
    await server.start();
  }
  await write(upTo(1));
}
