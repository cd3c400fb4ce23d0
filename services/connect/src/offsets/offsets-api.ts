import { type Admin, Client, type ClientLogger, type TopicPartition } from '@naru/client';
import { ConfigError } from '@naru/config';
import type { Description } from '../plugins/inspection.ts';
import { Notes } from '../repairs/notes.ts';
import { sinkGroupId } from '../tasks/task.ts';
import { partitionCount } from '../tasks/topics.ts';
import type { Environment } from '../worker/environment.ts';
import type { ConnectorOffset, SourceTable } from '../worker/worker.ts';
import { ConnectorOffsets, type OffsetStore } from './store.ts';

type Changes = readonly ConnectorOffset[] | 'reset';
/** Deletes the offsets that a sink stores in its target system, which would override those of the group. */
type Forget = (partitions: readonly TopicPartition[]) => Promise<void>;

/** Reads and changes the offsets of connectors: those of a source in the store, and those of a sink in its group. */
export class OffsetsApi {
  readonly #store: OffsetStore;
  readonly #environment: Environment;
  readonly #log: ClientLogger;

  constructor(store: OffsetStore, environment: Environment, log: ClientLogger) {
    this.#store = store;
    this.#environment = environment;
    this.#log = log;
  }

  async read(connector: Description): Promise<ConnectorOffset[]> {
    if (connector.type === 'source') {
      return (await this.#store.read(connector.name)).map(({ partition, offset }) => ({
        partition,
        offset: Object.fromEntries(Object.entries(offset ?? {}).filter(([name]) => !name.startsWith('__'))),
      }));
    }
    const committed = await this.#withGroup(connector, (admin, group) => admin.listGroupOffsets(group));
    return committed
      .filter(({ offset }) => offset !== undefined)
      .map(({ topic, partition, offset }) => ({
        partition: { kafka_partition: partition, kafka_topic: topic },
        offset: { kafka_offset: Number(offset) },
      }));
  }

  async tables(connector: string): Promise<SourceTable[]> {
    return (await this.#store.read(connector)).flatMap(({ partition: { table }, offset }) =>
      typeof table === 'string'
        ? { connector, table, topic: offset?.__topic?.toString(), isGone: offset?.gone === true }
        : [],
    );
  }

  /** Throws a `ConfigError`, and changes nothing, if an entry has the wrong format. */
  async alter(connector: Description, changes: Changes, forget: Forget): Promise<void> {
    if (connector.type === 'sink') await this.#alterGroup(connector, changes, forget);
    else await this.#alterSource(connector, changes);
    if (changes === 'reset') await new Notes(this.#store, connector.name, this.#environment.runtime.clock).reset();
  }

  async #alterSource(connector: Description, changes: Changes): Promise<void> {
    const stored = await this.#store.read(connector.name);
    if (changes === 'reset') return this.#store.write(stored.map((entry) => ({ ...entry, offset: null })));
    const offsets = new ConnectorOffsets(connector.name, stored);
    await this.#store.write(changes.map((change) => offsets.toStored(change)));
  }

  async #alterGroup(connector: Description, changes: Changes, forget: Forget): Promise<void> {
    const parsed = changes === 'reset' ? undefined : changes.map(parseSinkOffset);
    await this.#withGroup(connector, async (admin, group) => {
      const committed = (await admin.listGroupOffsets(group)).filter(({ offset }) => offset !== undefined);
      await forget(parsed ?? (await partitionsOf(admin, connector, committed)));
      if (parsed === undefined) {
        if (committed.length > 0) await resetGroup(admin, group, committed);
        return;
      }
      const altered = parsed.flatMap(({ offset, ...partition }) => (offset === null ? [] : [{ ...partition, offset }]));
      const deleted = committed.filter(({ topic, partition }) =>
        parsed.some((one) => one.offset === null && one.topic === topic && one.partition === partition),
      );
      if (altered.length > 0) await admin.alterGroupOffsets(group, altered).orThrow();
      if (deleted.length > 0) await admin.deleteGroupOffsets(group, deleted).orThrow();
    });
  }

  async #withGroup<T>({ name, clients }: Description, work: (admin: Admin, group: string) => Promise<T>): Promise<T> {
    const { connection, runtime } = this.#environment;
    const client = new Client({ ...connection, runtime, logger: this.#log });
    try {
      return await work(client.admin(clients.admin), sinkGroupId(name, clients));
    } finally {
      await client.close();
    }
  }
}

/** A task that stops during its join leaves a rebalance without members, in which the group cannot be deleted. */
async function resetGroup(admin: Admin, group: string, committed: readonly TopicPartition[]): Promise<void> {
  const [described] = await admin.describeGroups([group]).settled();
  const isAbandoned = described?.state === 'PreparingRebalance' && described.members.length === 0;
  await (isAbandoned ? admin.deleteGroupOffsets(group, committed) : admin.deleteGroups([group])).orThrow();
}

function parseSinkOffset({ partition, offset }: ConnectorOffset): TopicPartition & { offset: bigint | null } {
  const whole = (value: unknown, name: string): bigint => {
    if (/^\d{1,15}$/.test(String(value))) return BigInt(String(value));
    throw new ConfigError(name, `'${name}' of a sink connector's offset must be a whole number of at least 0`);
  };
  const topic = partition?.kafka_topic;
  if (typeof topic !== 'string' || topic === '') {
    throw new ConfigError('kafka_topic', "a sink connector's partition needs 'kafka_topic' and 'kafka_partition'");
  }
  return {
    topic,
    partition: Number(whole(partition.kafka_partition, 'kafka_partition')),
    offset: offset === null ? null : whole(offset?.kafka_offset, 'kafka_offset'),
  };
}

/** A sink may have stored an offset in its target system without having committed it to its group. */
async function partitionsOf(
  admin: Admin,
  { subscription }: Description,
  committed: readonly TopicPartition[],
): Promise<TopicPartition[]> {
  const names =
    subscription instanceof RegExp
      ? (await admin.listTopics()).map(({ name }) => name).filter((name) => subscription.test(name))
      : subscription;
  const partitions = committed.filter(({ topic }) => !names.includes(topic));
  for (const topic of names) {
    const count = (await partitionCount(admin, topic)) ?? 0;
    for (let partition = 0; partition < count; partition++) partitions.push({ topic, partition });
  }
  return partitions;
}
