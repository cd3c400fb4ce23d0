import type { TopicPartition } from '@naru/client';
import type { AssignedPartition, SinkContext, SinkTask, TargetOffset } from '../../api/connector.ts';
import { consumedValue } from '../../api/consumed-value.ts';
import { ConnectError, DataError } from '../../api/errors.ts';
import { partitionKey } from '../../api/partition-key.ts';
import type { SinkRecord, TopicOffset } from '../../api/record.ts';
import { ColumnTypes } from './column-types.ts';
import { type Encoder, sizeOf } from './encoder.ts';
import { type Format, hasRawTypes, isReadable, loadFormat, type Row } from './formats.ts';
import { type Commit, Journal } from './journal.ts';
import { checkPath, Layout } from './layout.ts';
import { columnsOf } from './schemas.ts';
import { type RollingConfig, shortName } from './settings.ts';
import type { Store } from './store.ts';

interface OpenFile {
  readonly directory: string;
  /** The topic after the transforms. */
  readonly topic: string;
  readonly encoder: Encoder;
  readonly rows: unknown[];
  /** The records of a file with new columns, whose types later records and other tasks may still decide. */
  readonly records: SinkRecord[] | undefined;
  readonly first: bigint;
  last: bigint;
}

/** The files with a range of offsets of one partition. They are committed together. */
interface Batch {
  readonly files: OpenFile[];
  /** The files of each directory, which has one for each schema. */
  readonly filesIn: Map<string, OpenFile[]>;
  readonly first: bigint;
  readonly firstTimeMs: number;
  readonly rollAtMs: number;
  next: bigint;
  records: number;
  bytes: number;
  staged?: Commit;
}

interface Partition extends AssignedPartition {
  readonly journal: Journal;
  /** The batches that wait for their upload. */
  readonly rolled: Batch[];
  open: Batch | undefined;
  /** The offset after the last committed batch. */
  stored: bigint;
}

export interface RollingOptions {
  /** Applies to the formats that write lines. */
  readonly isGzipped: boolean;
  readonly store: Store;
  /** Whether file names also have the last offset, as those of Java's HDFS connector do. */
  readonly namesLastOffset: boolean;
}

/** Limits the duration of a commit, during which the consumer does not poll. */
const batchFilesMax = 200;
/** The worker commits no more than it has delivered, which includes the records that transforms have dropped. */
const everything = 2n ** 63n - 1n;

/** Collects records in memory, and commits them to a store as files. */
export class RollingTask implements SinkTask {
  readonly isRepeatable = true;
  readonly keepsRecords = true;
  readonly #context: SinkContext<RollingConfig>;
  readonly #options: RollingOptions;
  readonly #layout: Layout;
  readonly #partitions = new Map<string, Partition>();

  /** Only for the formats that have schemas. */
  readonly #columns: ColumnTypes | undefined;
  readonly #isReadable: boolean;
  readonly [consumedValue]: boolean;
  #format!: Format;

  static async start(context: SinkContext<RollingConfig>, options: RollingOptions): Promise<RollingTask> {
    const task = new RollingTask(context, options);
    task.#format = await loadFormat(context.config, options.isGzipped, task.#columns);
    return task;
  }

  private constructor(context: SinkContext<RollingConfig>, options: RollingOptions) {
    this.#context = context;
    this.#options = options;
    this.#layout = new Layout(context.config);
    const hasSchemas = ['avro', 'parquet'].includes(shortName(context.config['format.class']));
    const directory = this.#layout.columnsOf(context.connector);
    this.#columns = hasSchemas ? new ColumnTypes(options.store, directory) : undefined;
    this.#isReadable = isReadable(context.config);
    this[consumedValue] = hasSchemas;
  }

  async open(assigned: readonly AssignedPartition[]): Promise<TargetOffset[]> {
    const offsets: TargetOffset[] = [];
    for (const one of assigned) {
      const journal = new Journal(this.#options.store, this.#layout.journalOf(this.#context.connector, one));
      const last = await journal.recover();
      this.#partitions.set(partitionKey(one), {
        ...one,
        journal,
        rolled: [],
        open: undefined,
        stored: last?.offset ?? 0n,
      });
      if (last !== undefined) offsets.push({ ...one, ...last });
    }
    const used = [...this.#partitions.values()].filter(({ journal }) => journal.hasCommits);
    await this.#columns?.open(used.map(({ topic }) => topic));
    return offsets;
  }

  async put(records: readonly SinkRecord[]): Promise<void> {
    // Only this step can fail transiently. A repeated call thus adds no record twice, and an outage fills no memory.
    await this.#upload();
    const { config, errors } = this.#context;
    const kept = records.filter((record) => {
      if (record.value === null && config['behavior.on.null.values'] === 'fail') {
        errors.report(record, new DataError('the record is a tombstone: set behavior.on.null.values=ignore'));
      }
      return record.value !== null;
    });
    const rows = await this.#format(kept);
    const nowMs = this.#context.clock.wallMs();
    for (const [index, record] of kept.entries()) {
      const row = rows[index] as Row | DataError;
      try {
        if (row instanceof DataError) throw row;
        this.#add(record, row, nowMs);
      } catch (error) {
        if (!(error instanceof DataError)) throw error;
        errors.report(record, error);
      }
    }
    this.#rollDue();
  }

  idle(): void {
    this.#rollDue();
  }

  async flush(): Promise<TopicOffset[]> {
    // If transforms drop all records that arrive, neither `put` nor `idle` is called.
    this.#rollDue();
    await this.#upload();
    return Array.from(this.#partitions.values(), ({ topic, partition, open }) => {
      return { topic, partition, offset: open?.first ?? everything };
    });
  }

  close(revoked: readonly TopicPartition[]): void {
    for (const partition of revoked) this.#partitions.delete(partitionKey(partition));
  }

  stop(): void {
    this.#options.store.close();
  }

  #add(record: SinkRecord, { encoder, data, schema }: Row, nowMs: number): void {
    const { offset } = record.origin;
    const partition = this.#partitions.get(partitionKey(record.origin)) as Partition;
    if (offset < partition.stored) {
      throw new ConnectError(
        `${partition.topic}-${partition.partition} is at offset ${offset}, but its files reach ${partition.stored}; ` +
          'if the topic was created again, use another topics.dir or reset the offsets of the connector',
      );
    }
    if (this.#isReadable && record.valueSchema && partition.journal.mayHaveRawValues && hasRawTypes(record.valueSchema))
      throw new ConnectError(
        `the earlier files of ${partition.topic} have dates, times and decimals as bare numbers or base64: continue in ` +
          "another topics.dir, delete the topic's files and reset the offsets, or keep that form with " +
          'lossy.conversions=allow',
      );
    const timeMs = this.#layout.timeOf(record, nowMs);
    const directory = this.#layout.directoryOf(record, timeMs);
    // The records that a transform has made of one record stay in one batch.
    if (partition.open && offset >= partition.open.next && this.#isFull(partition.open, timeMs)) this.#roll(partition);
    const batch: Batch = partition.open ?? {
      files: [],
      filesIn: new Map(),
      first: offset,
      firstTimeMs: timeMs,
      rollAtMs: this.#layout.nextRollMs(nowMs),
      next: offset,
      records: 0,
      bytes: 0,
    };
    const siblings = batch.filesIn.get(directory) ?? [];
    let file = siblings.findLast((one) => one.encoder === encoder);
    if (file === undefined) {
      const { topic } = record;
      const isNew = schema !== undefined && this.#columns?.has(partition.topic, topic, columnsOf(schema)) === false;
      file = { directory, topic, encoder, rows: [], records: isNew ? [] : undefined, first: offset, last: everything };
      checkPath(this.#pathOf(partition, file));
      batch.files.push(file);
      batch.filesIn.set(directory, [...siblings, file]);
    }
    if (file.records) file.records.push(record);
    else file.rows.push(data);
    file.last = offset;
    batch.next = offset + 1n;
    batch.records++;
    batch.bytes += sizeOf(file.records ? record.value : data);
    partition.open = batch;
  }

  #isFull({ records, files, firstTimeMs }: Batch, timeMs: number): boolean {
    const { 'flush.size': recordsMax, 'rotate.interval.ms': spanMs } = this.#context.config;
    return records >= recordsMax || files.length >= batchFilesMax || (spanMs > 0 && timeMs - firstTimeMs >= spanMs);
  }

  #rollDue(): void {
    const { config } = this.#context;
    const nowMs = this.#context.clock.wallMs();
    const smallestFirst = [...this.#partitions.values()].sort((a, b) => (a.open?.bytes ?? 0) - (b.open?.bytes ?? 0));
    let bytes = 0;
    for (const partition of smallestFirst) {
      const { open } = partition;
      if (open === undefined) continue;
      const timeMs = config['timestamp.extractor'] === 'Wallclock' ? nowMs : open.firstTimeMs;
      const isDue = nowMs >= open.rollAtMs || this.#isFull(open, timeMs);
      if (isDue || bytes + open.bytes > config['rotate.buffer.bytes']) this.#roll(partition);
      else bytes += open.bytes;
    }
    this.#context.gauge('open_file_bytes', bytes);
  }

  #roll(partition: Partition): void {
    partition.rolled.push(partition.open as Batch);
    partition.open = undefined;
    this.#context.requestCommit();
  }

  async #upload(): Promise<void> {
    for (const partition of this.#partitions.values()) {
      for (const batch of [...partition.rolled]) {
        for (let i = 0; i < batch.files.length; )
          if (batch.files[i]!.records) batch.files.splice(i, 1, ...(await this.#settle(partition, batch.files[i]!)));
          else i++;
        const files = batch.files.map((file, i) => {
          // A transform can split a record into several schemas.
          const twins = batch.files
            .slice(0, i)
            .filter((one) => one.first === file.first && one.directory === file.directory);
          return {
            path: this.#pathOf(partition, file, twins.length),
            content: () => file.encoder.file(file.rows, this.#context.clock),
          };
        });
        batch.staged ??= await partition.journal.stage(files, batch.next, partition.topicId);
        await this.#context.errors.flush();
        await partition.journal.commit({ ...batch.staged, isReadable: this.#isReadable || undefined });
        partition.stored = batch.next;
        partition.rolled.shift();
      }
    }
  }

  /** Encodes records with the latest types, and stores those. Returns the files that replace this one. */
  async #settle(partition: Partition, file: OpenFile): Promise<OpenFile[]> {
    const records = file.records!;
    const rows = await this.#format(records);
    const lead = rows.find((row): row is Row => !(row instanceof DataError));
    if (lead && !(await this.#columns!.add(partition.topic, file.topic, columnsOf(lead.schema!)))) return [file];
    const [own, others, data]: [SinkRecord[], SinkRecord[], unknown[]] = [[], [], []];
    for (const [i, row] of rows.entries()) {
      if (row instanceof DataError) this.#context.errors.report(records[i]!, row);
      else (row.encoder === lead?.encoder ? own : others).push(records[i]!);
      if (!(row instanceof DataError) && row.encoder === lead?.encoder) data.push(row.data);
    }
    const range = (some: SinkRecord[]) => ({ first: some[0]!.origin.offset, last: some.at(-1)!.origin.offset });
    if (lead === undefined) return [];
    const settled = { ...file, ...range(own), encoder: lead.encoder, rows: data, records: undefined };
    return others.length === 0 ? [settled] : [settled, { ...file, ...range(others), records: others }];
  }

  #pathOf(partition: TopicPartition, { directory, encoder, first, last }: OpenFile, part = 0): string {
    const name = this.#layout.nameOf(partition, this.#options.namesLastOffset ? [first, last] : [first]);
    return `${directory}/${name}${part === 0 ? '' : `_${part}`}${encoder.extension}`;
  }
}

/**
 * Makes the tasks continue from the offsets of their consumer group. A topic whose files are gone may get other column
 * types. Closes the store.
 */
export async function forgetOffsets(
  store: Store,
  config: RollingConfig,
  connector: string,
  partitions: readonly TopicPartition[],
): Promise<void> {
  try {
    const layout = new Layout(config);
    const emptied = new Set(partitions.map(({ topic }) => topic));
    for (const partition of partitions) {
      const journal = new Journal(store, layout.journalOf(connector, partition));
      const last = await journal.recover();
      if (await journal.hasFiles()) emptied.delete(partition.topic);
      if (last !== undefined) await journal.commit(await journal.stage([], null));
    }
    for (const topic of emptied) await new ColumnTypes(store, layout.columnsOf(connector)).forget(topic);
  } finally {
    store.close();
  }
}
