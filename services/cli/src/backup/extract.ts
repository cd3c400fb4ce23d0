import { describePoint, Extraction, isTiered, type SelectedPoint, selectPoint } from '@naru/broker';
import {
  type Admin,
  type Client,
  InvalidConfigError,
  type Producer,
  TopicExistsError,
  type TopicPartition,
} from '@naru/client';
import type { DecodedRecord } from '@naru/record';
import { CommandError } from '../command.ts';
import { describeTopics, withClient } from '../connection.ts';
import { remark, UsageError } from '../flags.ts';
import type { Values } from './flags.ts';
import { print, progressLines } from './reporting.ts';
import { criteriaOf, withStore } from './store.ts';

/** The source may have accepted a record only because it was compressed, or under a larger limit. */
const recordBytesMax = 64 * 1024 * 1024;
const readTimeoutMs = 15_000;
const tieringKeys = ['remote.storage.enable', 'local.retention.ms', 'local.retention.bytes'];

/** Produces the committed records of a topic in a point to a new topic. */
export function extract(values: Values, url: string | undefined): Promise<void> {
  const { topic } = values;
  if (topic === undefined) throw new UsageError('missing required flag --topic');
  const criteria = criteriaOf(values);
  return withClient(values, {}, async (client) => {
    const own = url === undefined ? await client.admin().describeBackup() : undefined;
    await withStore(url ?? own?.url, async (store) => {
      const selected = await selectPoint(store, { ...criteria, backupId: values.backup ?? own?.backupId }, remark);
      await copyTopic(client, selected, topic, values);
    });
  });
}

async function copyTopic(client: Client, selected: SelectedPoint, topic: string, values: Values): Promise<void> {
  const { point, image } = selected;
  const target = values.to ?? topic;
  const known = image.topics.get(topic);
  const topicId = point.partitions.find((saved) => saved.topic === topic && saved.manifest !== undefined)?.topicId;
  const partitions = point.partitions.filter((saved) => saved.topicId === topicId);
  // Running producers usually create a deleted topic again.
  if ([...image.deletedTopicIds].some(([id, { name }]) => name === topic && id !== topicId)) {
    remark(
      `'${topic}' was deleted and created again before this point; for the deleted topic, use --at with a time before its deletion`,
    );
  }
  const admin = client.admin();
  const shape = {
    partitions: partitions.length,
    replicas: known?.partitions[0]?.replicas.length ?? 3,
    isCompacted: known?.config.get('cleanup.policy')?.includes('compact') ?? false,
    tiering: known && isTiered(known.config) ? [...known.config].filter(([key]) => tieringKeys.includes(key)) : [],
  };
  await prepareTarget(admin, target, shape, values.resume);
  print(
    `Extracting '${topic}' from ${describePoint(point)}. After an interruption, use --resume --point ${point.round}.`,
  );
  const extraction = new Extraction(selected, (problem) => {
    if (!values['skip-damaged']) throw new CommandError(`${problem}; --resume --skip-damaged continues without it`);
    remark(`skipped ${problem}`);
  });
  const limits = { 'max.request.size': recordBytesMax, 'buffer.memory': recordBytesMax };
  const producer = client.producer({ ...limits, acks: 'all', 'enable.idempotence': true, 'compression.type': 'lz4' });
  const progress = progressLines();
  let total = 0;
  for (const [index, saved] of partitions.entries()) {
    const place = { topic: target, partition: saved.partition };
    const [end] = await admin.listOffsets([{ ...place, spec: 'latest' }]);
    const copy = new PartitionCopy(client, producer, place, Number(end?.offset));
    for await (const records of extraction.read(saved)) {
      await copy.add(records);
      total += records.length;
      progress(() => `Extracted ${total} records; ${index} of ${partitions.length} partitions are complete.`);
    }
    await copy.finish();
  }
  print(`Extracted ${total} records into '${target}', which keeps them until you set its retention.`);
}

interface Shape {
  readonly partitions: number;
  readonly replicas: number;
  readonly isCompacted: boolean;
  /** The settings of a tiered original, whose records may not fit on the disks. */
  readonly tiering: readonly (readonly [key: string, value: string])[];
}

async function prepareTarget(admin: Admin, name: string, shape: Shape, isResumed: boolean): Promise<void> {
  const { partitions } = shape;
  const replicationFactor = Math.min(shape.replicas, (await admin.describeCluster()).brokers.length);
  // The records keep their timestamps, so the usual settings could reject them or delete them at once.
  const configs = {
    'cleanup.policy': shape.isCompacted ? 'compact' : 'delete',
    'retention.ms': -1,
    'retention.bytes': -1,
    'max.message.bytes': recordBytesMax,
    'message.timestamp.type': 'CreateTime',
    'message.timestamp.before.max.ms': Number.MAX_SAFE_INTEGER,
    'message.timestamp.after.max.ms': Number.MAX_SAFE_INTEGER,
  };
  try {
    const tiering = Object.fromEntries(shape.tiering);
    await admin.createTopics([{ name, partitions, replicationFactor, configs: { ...configs, ...tiering } }]).orThrow();
  } catch (error) {
    if (error instanceof InvalidConfigError && shape.tiering.length > 0) {
      remark(
        `'${name}' cannot be tiered like the original, so all its records must fit on the disks: ${error.message}`,
      );
      return prepareTarget(admin, name, { ...shape, tiering: [] }, isResumed);
    }
    if (!(error instanceof TopicExistsError)) throw error;
    if (!isResumed) {
      throw new CommandError(
        `the topic '${name}' exists; name a new one with --to, or continue an extraction with --resume`,
      );
    }
    const [existing] = await describeTopics(admin, [name]);
    const [settings] = await admin.describeConfigs([{ type: 'topic', name }]).orThrow();
    const isOwn = Object.entries(configs).every(([key, value]) =>
      settings?.entries.some((entry) => entry.name === key && entry.value === String(value)),
    );
    if (!isOwn || existing?.partitions.length !== partitions) throw foreignTarget(name);
  }
}

/** The nth committed record gets offset n, so the end of the target shows where an extraction has stopped. */
class PartitionCopy {
  readonly #client: Client;
  readonly #producer: Producer;
  readonly #place: TopicPartition;
  readonly #resumedAt: number;
  #count = 0;
  #failure: Error | undefined;

  constructor(client: Client, producer: Producer, place: TopicPartition, resumedAt: number) {
    this.#client = client;
    this.#producer = producer;
    this.#place = place;
    this.#resumedAt = resumedAt;
  }

  async add(records: readonly DecodedRecord[]): Promise<void> {
    for (const record of records) {
      if (this.#failure) throw this.#failure;
      const offset = this.#count++;
      if (offset === this.#resumedAt - 1) await this.#requireEqual(offset, record);
      if (offset < this.#resumedAt) continue;
      const { key, value, headers } = record;
      const copy = { ...this.#place, key, value, headers, timestamp: timestampOf(record) };
      const hasRoom = this.#producer.send(copy, (error, written) => {
        if (error || Number(written?.offset) !== offset) this.#failure ??= error ?? foreignTarget(this.#place.topic);
      });
      if (!hasRoom) await this.#producer.ready();
    }
  }

  async finish(): Promise<void> {
    await this.#producer.flush();
    if (this.#failure) throw this.#failure;
    if (this.#count < this.#resumedAt) throw foreignTarget(this.#place.topic);
  }

  async #requireEqual(offset: number, expected: DecodedRecord): Promise<void> {
    const consumer = this.#client.consumer();
    consumer.assign([this.#place]);
    consumer.seek(this.#place, offset);
    const [found] = await consumer.poll(readTimeoutMs).finally(() => consumer.close());
    if (found === undefined) throw new CommandError(`cannot read the last record of '${this.#place.topic}'; try again`);
    const isEqual = (a: Buffer | null, b: Uint8Array | null): boolean => (a && b ? a.equals(b) : a === b);
    const hasSameBytes = isEqual(found.key, expected.key) && isEqual(found.value, expected.value);
    if (!hasSameBytes || found.timestamp !== timestampOf(expected)) throw foreignTarget(this.#place.topic);
  }
}

/** Producers cannot write a record without a timestamp, which a log stores as -1. */
function timestampOf({ timestampMs }: DecodedRecord): number {
  return Math.min(Math.max(timestampMs, 0), Number.MAX_SAFE_INTEGER);
}

function foreignTarget(name: string): CommandError {
  return new CommandError(
    `'${name}' has settings or records that are not from this extraction; name a new topic with --to`,
  );
}
