import type { TopicPartition } from '@naru/client';
import { type AssignedPartition, type SinkConnector, sink, type TargetOffset } from '../../../api/connector.ts';
import { ConnectError, RetriableError } from '../../../api/errors.ts';
import {
  type Claim,
  CopyError,
  FencedError,
  type Grant,
  type KeyedContext,
  type KeyedTask,
  keyed,
  notBeyond,
} from '../../../api/keyed-sink.ts';
import { partitionKey } from '../../../api/partition-key.ts';
import type { SinkRecord, TopicOffset } from '../../../api/record.ts';
import type { Repair } from '../../../api/repairs.ts';
import type { RepairStep } from '../../../api/warnings.ts';
import { lossHandler } from '../../../data/loss.ts';
import { TimeZone } from '../../../data/time-zone.ts';
import { ColumnFormats } from '../../../earlier/column-formats.ts';
import { connectTimeoutMs } from '../../postgres/client.ts';
import { openDatabase, warnOfUnusedParameters } from '../connection.ts';
import { Batch, StaleConflict } from './batch.ts';
import { Fence } from './fence.ts';
import { OffsetsTable } from './offsets.ts';
import { Refusals } from './refusals.ts';
import { isChangeEvent, type Row, rowMapper } from './rows.ts';
import { Session } from './session.ts';
import { type Config, checkRepair, keepsCopies, settings, unified, validate } from './settings.ts';
import { type SinkScope, Tables } from './tables.ts';

/** Writes records to the tables of PostgreSQL, MySQL or SQLite. */
export const SqlSink: SinkConnector<typeof settings> = sink({
  config: settings,
  unsupported: {
    'table.naming.strategy': 'use table.name.format or the RegexRouter transform',
    'collection.naming.strategy': 'use table.name.format or the RegexRouter transform',
    'column.naming.strategy': 'use the ReplaceField transform',
    'timestamp.fields.list': 'use the TimestampConverter transform',
  },
  validate,
  start(context) {
    warnOfUnusedParameters(context.config, context.log);
    return new SqlSinkTask({ ...context, config: unified(context.config, context.properties) });
  },
  leftBehind: (config) =>
    config['exactly.once'] ? `its offsets remain in the table ${config['offsets.table']}` : undefined,
  async forgetOffsets(config, connector, partitions) {
    if (!config['exactly.once']) return;
    const database = await openDatabase(config, 'write', AbortSignal.timeout(connectTimeoutMs));
    try {
      const offsets = new OffsetsTable(database, config['offsets.table'], connector);
      await offsets.ensure();
      for (const partition of partitions) await offsets.forget(partition);
    } finally {
      await database.close();
    }
  },
});

/** The time in which running connectors note their copies in new tables. They look for those every second. */
const notingMs = 5_000;

/** Each batch is one transaction, so a task that fails again and again on a record does not repeat those before it. */
class SqlSinkTask implements KeyedTask {
  readonly isRepeatable = true;
  readonly [keyed] = true;
  readonly claim: KeyedTask['claim'];
  readonly copyOf: KeyedTask['copyOf'];
  readonly checkRepair: KeyedTask['checkRepair'];
  readonly #scope: SinkScope;
  readonly #context: KeyedContext<Config>;
  readonly #session: Session;
  readonly #refusals: Refusals;
  readonly #rowsOf: (record: SinkRecord) => Row[];
  /** With `exactly.once`, the offsets from which the consumer reads. */
  readonly #positions = new Map<string, bigint>();
  readonly #topicIds = new Map<string, string | undefined>();
  #fence: Fence | undefined;
  #hasWaited = false;

  constructor(context: KeyedContext<Config>) {
    this.#context = context;
    const { config, log } = context;
    this.#scope = {
      config,
      log,
      zone: new TimeZone(config['db.timezone']),
      onLoss: lossHandler(config['lossy.conversions']),
      formats: new ColumnFormats(config),
      refusedChanges: new Set(),
      localColumns: new Set(),
    };
    this.#session = new Session(config, context.signal);
    this.#refusals = new Refusals(context, (topic) => this.#isRepairing(topic));
    this.#rowsOf = rowMapper(config);
    if (config['fencing.enabled'] !== false) this.claim = (claims) => this.#claimAndWait(claims);
    if (keepsCopies(config))
      this.copyOf = (topic) => `the rows of ${topic} (or their table, if its key or types have changed)`;
    else if (config['delete.enabled'] !== false) this.checkRepair = (repair) => checkRepair(config, repair);
  }

  get stepsForRepairs(): readonly RepairStep[] | undefined {
    return this.#fence?.steps;
  }

  /** Connects even without `exactly.once`, so that a wrong password is reported before the first record. */
  open(partitions: readonly AssignedPartition[]): Promise<TargetOffset[]> {
    return this.#session.connected(async () => {
      const offsets = this.#offsets();
      await offsets?.ensure();
      const stored: TargetOffset[] = [];
      for (const partition of partitions) {
        const offset = await offsets?.read(partition);
        this.#positions.set(partitionKey(partition), offset ?? 0n);
        this.#topicIds.set(partition.topic, partition.topicId);
        if (offset !== undefined) stored.push({ ...partition, offset, topicId: await offsets?.topicId(partition) });
      }
      return stored;
    });
  }

  async put(records: readonly SinkRecord[]): Promise<void> {
    await this.write(records, [], false);
  }

  write(records: readonly SinkRecord[], ends: readonly TopicOffset[], mayPostpone: boolean): Promise<SinkRecord[]> {
    return this.#session.connected(async () => {
      for (;;) {
        try {
          return await this.#write(records, ends, mayPostpone);
        } catch (error) {
          if (!(error instanceof StaleConflict)) throw error;
          const { record, table } = error.row;
          await this.#fence?.staleRows?.sweep(record.origin, table).catch((cause) => {
            throw cause instanceof RetriableError || cause instanceof FencedError
              ? cause
              : new CopyError(cause.message, cause.steps ?? [], record.origin);
          });
        }
      }
    });
  }

  finishRepair(own: TopicPartition, repair: Repair): Promise<boolean> {
    return this.#session.connected(async () => this.#fence?.staleRows?.finish(own, repair) ?? true);
  }

  async needsClaims(): Promise<boolean> {
    const fence = this.#fence;
    if (fence === undefined) return this.claim !== undefined;
    return fence.steps !== undefined && this.#session.connected(() => fence.hasNewTable());
  }

  stop(): Promise<void> {
    return this.#session.close();
  }

  /** A repair deletes no rows of a table that another connector has noted too. */
  async #claimAndWait(claims: readonly Claim[]): Promise<Grant[] | undefined> {
    const grants = await this.#session.connected(() => this.#claim(claims));
    if (this.#fence?.hasLateTables && !this.#hasWaited && grants?.some(({ isRepairing }) => isRepairing)) {
      await this.#context.clock.sleep(notingMs);
      this.#hasWaited = true;
    }
    return grants;
  }

  async #claim(claims: readonly Claim[]): Promise<Grant[] | undefined> {
    this.#fence ??= new Fence(this.#context, this.#context.host!, this.#session);
    const grants = await this.#fence.claim(claims, async (claim) => this.#offsets()?.forget(claim));
    for (const [i, { offset, repairId }] of grants?.entries() ?? [])
      if (offset < claims[i]!.offset || repairId) this.#positions.delete(partitionKey(claims[i]!));
    return grants;
  }

  async #write(
    records: readonly SinkRecord[],
    ends: readonly TopicOffset[],
    mayPostpone: boolean,
  ): Promise<SinkRecord[]> {
    const offsets = this.#offsets();
    const exactEnds = offsets ? this.#endsOf(records, ends) : [];
    await this.#fence?.checkClaims(ends);
    // An inserted row of a repair could not be taken back.
    if (this.checkRepair && records.some(({ value }) => isChangeEvent(value) && value.op === 'r'))
      await this.#context.host?.checkRepairs();
    const rows = await this.#prepare(records);
    const batch = new Batch(this.#session.database, this.#context.config, this.#refusals, mayPostpone && !offsets);
    let postponed: SinkRecord[] = [];
    const work = async (): Promise<readonly TopicOffset[]> => {
      // Records are already written if the answer to a commit was lost, or if the partition's previous task was slow.
      const written = new Map<string, bigint | undefined>();
      for (const end of exactEnds)
        written.set(partitionKey(end), await offsets?.advance(end, this.#topicIds.get(end.topic)));
      const isNew = ({ record: { origin } }: Row): boolean =>
        origin.offset >= (written.get(partitionKey(origin)) ?? 0n);
      postponed = await batch.write(offsets ? rows.filter(isNew) : rows);
      await this.#context.errors.flush();
      await this.#fence?.count(batch.growth);
      return postponed.length === 0 ? ends : notBeyond(ends, postponed);
    };
    await (this.#fence?.advance(ends, work) ?? this.#session.transaction(work));
    for (const end of exactEnds) this.#positions.set(partitionKey(end), end.offset);
    return postponed;
  }

  #isRepairing(topic: string): boolean {
    return this.#fence?.isRepairing(topic) ?? false;
  }

  #offsets(): OffsetsTable | undefined {
    const { config, connector } = this.#context;
    return config['exactly.once']
      ? new OffsetsTable(this.#session.database, config['offsets.table'], connector)
      : undefined;
  }

  /** `ends` also pass the offsets that yield no record, whose expiry would otherwise look like a loss. */
  #endsOf(records: readonly SinkRecord[], ends: readonly TopicOffset[]): TopicOffset[] {
    const last = new Map<string, TopicOffset>();
    for (const { origin } of records) {
      const key = partitionKey(origin);
      if (origin.offset < (this.#positions.get(key) ?? 0n))
        throw new ConnectError(
          `${origin.topic} ends before its stored offset, as a recreated topic does: reset the offsets`,
        );
      last.set(key, origin);
    }
    if (ends.length > 0) return ends.filter((end) => end.offset > (this.#positions.get(partitionKey(end)) ?? 0n));
    return [...last.values()].map(({ topic, partition, offset }) => ({ topic, partition, offset: offset + 1n }));
  }

  async #prepare(records: Iterable<SinkRecord>): Promise<Row[]> {
    const { guard, staleRows } = this.#fence ?? {};
    const tables = new Tables(this.#session.database, this.#scope, guard);
    const rows: Row[] = [];
    for (const record of records) {
      const { length } = rows;
      try {
        const own = this.#rowsOf(record);
        if (length === 0 && own[0]?.isEvent && this.copyOf) await this.#context.host?.checkAccess(record.origin.topic);
        for (const row of own) {
          if (!(await tables.fit(row, rows))) continue;
          if (row.action === 'truncate') await this.#checkOrder(record.origin.topic);
          if (staleRows) await staleRows.mark(row);
          rows.push(row);
        }
      } catch (error) {
        rows.length = length;
        await this.#refusals.ofRecord(record, error);
        await this.#context.host?.noteUnread?.(record.origin);
      }
    }
    return tables.changes === 0 ? rows : this.#prepare(new Set(rows.map(({ record }) => record)));
  }

  /** A truncate event is in one partition, and would delete the newer rows of the others. */
  async #checkOrder(topic: string): Promise<void> {
    const admin = this.#context.client.admin();
    const found = (
      await admin
        .describeTopics([topic])
        .settled()
        .finally(() => admin.close())
    )[0]!;
    if ('error' in found)
      throw new ConnectError(`a truncate event needs the description of ${topic}: ${found.error.message}`);
    const count = found.partitions.length;
    if (count === 1) return;
    throw new ConnectError(
      `a truncate event has no order among the ${count} partitions of ${topic}: ` +
        'use a topic with one partition, or repair the table',
    );
  }
}
