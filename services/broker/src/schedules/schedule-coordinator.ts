import type { schedules } from '@naru/rpc';
import { type Refusal, refuse } from '../controller/core/refusal.ts';
import { internalTopicRefusal } from '../controller/core/topic-name.ts';
import { StorageError } from '../log/log-errors.ts';
import type { TopicImage } from '../metadata/metadata-image.ts';
import { schedulesTopic } from '../metadata/schedules-topic.ts';
import type { Caller } from '../security/caller.ts';
import type { CoordinatorLookup } from '../state-topics/coordinator-lookup.ts';
import { Shards } from '../state-topics/shards.ts';
import { Alteration } from './alteration.ts';
import { listPage } from './listing.ts';
import { ownerOf, type ScheduleContext } from './schedule-context.ts';
import { ScheduleShard, UnreadableError } from './schedule-shard.ts';

const loadWaitMs = 1_000;

export type ScheduleRefusal = Refusal & { readonly coordinatorId?: number };

/** Coordinates the scheduled records of the topics whose partition of the internal topic this broker leads. */
export class ScheduleCoordinator {
  readonly context: ScheduleContext;
  readonly shards: Shards<ScheduleShard>;
  readonly #lookup: CoordinatorLookup;

  constructor(context: ScheduleContext, lookup: CoordinatorLookup) {
    this.context = context;
    this.#lookup = lookup;
    this.shards = new Shards({
      ...context,
      topic: schedulesTopic,
      open: (partition) => new ScheduleShard(context, partition, (shard) => this.shards.closed(shard)),
    });
  }

  /** It is 0 until the first record is scheduled. */
  get shardsCount(): number {
    return this.context.publisher.image.topics.get(schedulesTopic)?.partitions.length ?? 0;
  }

  async alter(
    request: schedules.AlterSchedulesRequest,
    caller: Caller,
  ): Promise<schedules.ScheduleChangeResult[] | ScheduleRefusal> {
    const topic = this.#target(request.topic);
    if ('error' in topic) return topic;
    const partitions = request.changes.flatMap(({ schedule }) => schedule?.partition ?? []);
    const missing = partitions.find((partition) => topic.partitions[partition] === undefined);
    if (missing !== undefined) return refuse('UNKNOWN_TOPIC_OR_PARTITION', `The topic has no partition ${missing}.`);
    return this.#inShard(topic.name, caller, (shard) => new Alteration(shard, topic, request, ownerOf(caller)).run());
  }

  async list(
    request: schedules.ListSchedulesRequest,
    caller: Caller,
  ): Promise<Pick<schedules.ListSchedulesResponse, 'records' | 'next'> | ScheduleRefusal> {
    const topic = this.#target(request.topic);
    if ('error' in topic) return topic;
    if (this.shardsCount === 0) return { records: [], next: '' };
    return this.#inShard(topic.name, caller, async (shard) => {
      const { bytes, ...page } = await listPage(
        shard,
        shard.tableOf({ topic: topic.name, topicId: topic.id }),
        request,
      );
      this.context.quotas.fetch.use(ownerOf(caller), bytes);
      return page;
    });
  }

  async clearLosses(topic: string, caller: Caller): Promise<ScheduleRefusal | undefined> {
    if (this.shardsCount === 0) return undefined;
    return this.#inShard(topic, caller, async (shard) => {
      const tables = [...shard.tables.values()].filter((table) => table.topic === topic && table.losses !== undefined);
      const isAppended = tables.every((target) => shard.append([{ kind: 'losses', target, name: '', value: null }]));
      if (isAppended && (await shard.committed()) === 'committed') return undefined;
      return refuse('COORDINATOR_NOT_AVAILABLE', 'The internal topic of scheduled records does not accept writes.');
    });
  }

  /** The topics with waiting or lost records. The losses of a topic include those of its deleted predecessors. */
  describe(): schedules.TopicSchedules[] {
    const byName = new Map<string, schedules.TopicSchedules>();
    for (const { tables } of this.shards.active) {
      for (const table of tables.values()) {
        // In doubt, this clock is the later one, so records that wait for a confirmed time count as overdue.
        const row = table.describe(this.context.clock.wallMs());
        const other = byName.get(row.topic);
        if (row.waiting + row.lost + table.index.size > 0) byName.set(row.topic, other ? merged(row, other) : row);
      }
    }
    return [...byName.values()];
  }

  #target(name: string): TopicImage | Refusal {
    const topic = this.context.publisher.image.topics.get(name);
    const live = topic?.markedForDeletion ? undefined : topic;
    const message = `The topic ${JSON.stringify(name)} does not exist. Create it first.`;
    return internalTopicRefusal(name) ?? live ?? refuse('UNKNOWN_TOPIC_OR_PARTITION', message);
  }

  async #inShard<Result>(
    topic: string,
    { listener }: Caller,
    work: (shard: ScheduleShard) => Promise<Result>,
  ): Promise<Result | ScheduleRefusal> {
    const { brokerId, replicas } = this.context;
    const node = await this.#lookup.find(topic, listener);
    if (!node.ok) return refuse(node.error, node.message ?? 'The scheduled records of the topic have no coordinator.');
    if (node.nodeId !== brokerId) return { ...refuse('NOT_COORDINATOR', ''), coordinatorId: node.nodeId };
    const found = await this.shards.findLoaded(topic, loadWaitMs);
    if (!found.ok) return refuse(found.error, '');
    // The next coordinator would take a topic for deleted if it had been created after that coordinator's election.
    const { leaderEpoch } = replicas.leaderOf(schedulesTopic, found.shard.partition.index);
    if (leaderEpoch !== found.shard.leaderEpoch) return refuse('NOT_COORDINATOR', '');
    try {
      return await work(found.shard);
    } catch (error) {
      if (!(error instanceof UnreadableError || error instanceof StorageError)) throw error;
      return refuse('COORDINATOR_NOT_AVAILABLE', error.message);
    }
  }
}

function merged(a: schedules.TopicSchedules, b: schedules.TopicSchedules): schedules.TopicSchedules {
  const { lossCause, lastLossMs } = (a.lastLossMs ?? 0) > (b.lastLossMs ?? 0) ? a : b;
  return { ...(a.waiting > 0 ? a : b), lost: a.lost + b.lost, lossCause, lastLossMs };
}
