import { randomUUID } from 'node:crypto';
import type { TopicPartition } from '@naru/client';
import { type Claim, FencedError, type Grant } from '../../../api/keyed-sink.ts';
import type { TopicOffset } from '../../../api/record.ts';
import type { Repair } from '../../../api/repairs.ts';
import { InternalTable, idOf } from './internal-table.ts';
import type { Session } from './session.ts';

const columns = {
  consumer_group: 'string',
  topic: 'string',
  kafka_partition: 'int64',
  owner: 'string',
  lineage: 'string',
  next_offset: 'int64',
  begun_repair: 'int64',
  repair_offset: 'int64',
  finished_repair: 'int64',
} as const;

/** The lineage of an offset that a repair has set. It applies regardless of the group's offset. */
const fromRepair = 'repair';

/** What a task has read about a topic. Whoever changes it takes the partitions from the other tasks. */
export interface TopicState {
  /** Stands for the topic as this group reads it. */
  readonly id: string;
  readonly topicId: string;
  readonly repairId: number;
  /** Whether no operator is known to have asked for that repair. */
  readonly isAutomatic: boolean;
  isRepairing: boolean;
}

/**
 * The owner and the next offset of each partition. A transaction starts by advancing its offsets from the values that
 * the task expects. That fails for a task that was replaced, and for records that are already written.
 */
export class Writers {
  readonly table: InternalTable<typeof columns>;
  readonly topics = new Map<string, TopicState>();
  readonly #session: Session;
  readonly #group: string;
  readonly #owner = randomUUID();
  readonly #expected = new Map<string, bigint>();

  constructor(session: Session, schema: string | undefined, group: string) {
    this.table = new InternalTable(session, { schema, name: 'naru_connect_writers' }, columns);
    this.#session = session;
    this.#group = group;
  }

  /** The first claim with a new repair moves all partitions of its topic to the start of that repair. */
  async claim(claim: Claim, onRepairOffset: () => Promise<unknown>): Promise<Grant> {
    const { topic, topicId = '', partition, lineage, repair } = claim;
    // Connectors of different clusters can have the same names for their groups and topics.
    const id = idOf(this.#group, topic, topicId);
    await this.#addMissing(id, topic, new Set([partition, ...(repair?.start.keys() ?? [])]));
    const grant = await this.#session.transaction(async () => {
      if (repair !== undefined) await this.#begin(id, repair);
      const own = `id = '${id}-${partition}'`;
      const [entry] = await this.table.select(own, true);
      let offset = entry!.lineage === lineage || entry!.lineage === fromRepair ? entry!.next_offset : claim.offset;
      // Earlier records may have another key, and would bring back stale rows.
      if (offset < entry!.repair_offset) offset = entry!.repair_offset;
      await this.table.update(own, { owner: this.#owner, lineage, next_offset: offset });
      if (entry!.lineage === fromRepair) await onRepairOffset();
      return {
        offset,
        repairId: Number(entry!.begun_repair),
        isRepairing: entry!.finished_repair < entry!.begun_repair,
      };
    });
    const isAutomatic = repair?.id !== grant.repairId || repair.isAutomatic === true;
    this.topics.set(topic, { id, topicId, repairId: grant.repairId, isAutomatic, isRepairing: grant.isRepairing });
    this.#expected.set(this.#idOf(claim), grant.offset);
    return grant;
  }

  /** Runs a transaction that stores `ends`, or the lower offsets that `work` returns. */
  async advance(ends: readonly TopicOffset[], work: () => Promise<readonly TopicOffset[]>): Promise<void> {
    const stored = await this.#session.transaction(async () => {
      await this.#move(
        ends.map((end) => this.#positionOf(end)),
        ends,
      );
      const reached = await work();
      if (reached !== ends) await this.#move(ends, reached);
      return reached;
    });
    for (const next of stored) this.#expected.set(this.#idOf(next), next.offset);
  }

  /** Throws unless this task still owns the partition. In a transaction, the task then keeps it until the end. */
  async check(own: TopicPartition): Promise<void> {
    const condition = `id = '${this.#idOf(own)}' AND owner = '${this.#owner}'`;
    if ((await this.table.select(condition, true)).length === 0) throw new FencedError([own]);
  }

  /** Runs a transaction while no other task writes the topic. The others must then claim their partitions again. */
  exclusively(own: TopicPartition, work: () => Promise<unknown>): Promise<void> {
    return this.#session.transaction(async () => {
      await this.table.select(this.#ofTopic(own), true);
      await this.check(own);
      await this.table.update(`${this.#ofTopic(own)} AND owner <> '${this.#owner}'`, { owner: '' });
      await work();
    });
  }

  /** Returns all partitions to the start of the repair. It must run `exclusively`. */
  async rewind(own: TopicPartition): Promise<void> {
    const changes = `next_offset = repair_offset, lineage = '${fromRepair}'`;
    await this.#session.database.run(`UPDATE ${this.table.quoted} SET ${changes} WHERE ${this.#ofTopic(own)}`);
  }

  async hasReached(own: TopicPartition, end: readonly number[]): Promise<boolean> {
    const entries = await this.table.select(this.#ofTopic(own));
    const offsets = new Map(entries.map((one) => [Number(one.kafka_partition), one.next_offset]));
    return end.every((offset, partition) => (offsets.get(partition) ?? 0n) >= offset);
  }

  async finishRepair(own: TopicPartition): Promise<void> {
    const state = this.topics.get(own.topic)!;
    await this.exclusively(own, () =>
      this.table.update(this.#ofTopic(own), { finished_repair: BigInt(state.repairId) }),
    );
    state.isRepairing = false;
  }

  async #addMissing(id: string, topic: string, partitions: ReadonlySet<number>): Promise<void> {
    const present = await this.table.select(`id LIKE '${id}-%'`);
    const { begun_repair = 0n, finished_repair = 0n } = present[0] ?? {};
    for (const partition of partitions)
      if (!present.some((one) => one.kafka_partition === BigInt(partition)))
        await this.table.insert({
          ...{ id: `${id}-${partition}`, consumer_group: this.#group, topic, kafka_partition: BigInt(partition) },
          ...{ owner: '', lineage: '', next_offset: 0n, begun_repair, repair_offset: 0n, finished_repair },
        });
  }

  async #begin(id: string, repair: Repair): Promise<void> {
    for (const entry of await this.table.select(`id LIKE '${id}-%' AND begun_repair < ${repair.id}`, true)) {
      const offset = BigInt(repair.start[Number(entry.kafka_partition)] ?? 0);
      const position = { next_offset: offset, repair_offset: offset, begun_repair: BigInt(repair.id) };
      await this.table.update(`id = '${entry.id}'`, { owner: '', lineage: fromRepair, ...position });
    }
  }

  /** One statement serves any number of partitions. */
  async #move(from: readonly TopicOffset[], to: readonly TopicOffset[]): Promise<void> {
    const choice = (offsets: readonly TopicOffset[]): string =>
      `CASE id ${offsets.map((one) => `WHEN '${this.#idOf(one)}' THEN ${one.offset}`).join(' ')} END`;
    const count = await this.#session.database.run(
      `UPDATE ${this.table.quoted} SET next_offset = ${choice(to)}
      WHERE id IN (${to.map((one) => `'${this.#idOf(one)}'`)}) AND owner = '${this.#owner}'
        AND next_offset = ${choice(from)} AND lineage <> '${fromRepair}'`,
    );
    if (count < to.length) throw new FencedError(to);
  }

  #positionOf({ topic, partition }: TopicPartition): TopicOffset {
    return { topic, partition, offset: this.#expected.get(this.#idOf({ topic, partition })) ?? -1n };
  }

  #idOf({ topic, partition }: TopicPartition): string {
    return `${this.topics.get(topic)?.id}-${partition}`;
  }

  #ofTopic({ topic }: TopicPartition): string {
    return `id LIKE '${this.topics.get(topic)?.id}-%'`;
  }
}
