import type { SourceContext, SourceFields, SourceItem } from '../../../../services/connect/src/index.ts';
import { type Body, change } from '../callbacks.ts';
import type { Program } from '../program.ts';
import { Pipelines } from './connect-pipelines.ts';
import { type Life, Tasks } from './connect-tasks.ts';
import { disturb } from './lifecycle.ts';

/** A row of the external system. Its shard is its source partition, and the partition of its record. */
interface Row {
  readonly id: string;
  readonly shard: number;
  readonly index: number;
  hasFailed?: boolean;
}

/** Where a page has its offsets. */
const styles = ['in each record', 'shared by all records', 'in a last item', 'in the last record'] as const;
const shards = [0, 1];

export async function sourceProgram(program: Program): Promise<void> {
  const { stage } = program;
  const tasks = new Tasks(program, 'source');
  const length = program.pick([3, 6, 10]);
  const rows: Row[] = shards.flatMap((shard) =>
    Array.from({ length }, (_, index) => ({ id: `${shard}@${index}`, shard, index })),
  );
  const pipelines = new Pipelines(tasks, (id) => rows.find((row) => row.id === id));
  const source = new Source(tasks, rows);
  const [isTolerant, isExact] = [program.chance(0.5), program.chance(0.4)];
  pipelines.completesPolls = isExact || source.style !== 'in each record';
  await stage.createTopics('out');
  const config = {
    topic: 'out',
    ...(isTolerant && { 'errors.tolerance': 'all' }),
    ...(isExact && { 'transaction.boundary': program.pick(['poll', 'interval', 'connector']) }),
    ...program.some({ 'producer.override.buffer.memory': '800' }),
    ...pipelines.config,
  };
  await tasks.configure(isExact ? { 'exactly.once.source.support': 'enabled' } : {}, config, (life) => ({
    ...pipelines.pluginsOf(life),
    './connector.ts': tasks.connect.source({
      config: {},
      definesTransactions: true,
      read: (context) => source.read(life, context),
    }),
  }));
  if (tasks.mood === 'careless') disturb(program);
  await tasks.run(() => source.committed.every((next) => next === length));

  // A successor ends the open transaction of an abandoned task.
  if (isExact) await stage.observer.producer({ transactionalId: 'workers-c-0' }).initTransactions();
  const stored = await tasks.store.read('c');
  const records = await stage.read('out');
  program.note('the stored offsets are', stored);
  const ids = records.map(({ key, value, headers, partition }) => {
    const parsed = value?.[0] === 0x7b ? JSON.parse(`${value}`) : {};
    const isOwn = [key, headers[0]?.[1]].every((id) => `${id}` === parsed.id) && parsed.id?.startsWith(`${partition}`);
    program.check(isOwn && pipelines.isOriginal(parsed), 'a record has the content of its item', key, value, headers);
    return parsed.id;
  });
  for (const row of rows) {
    const next = Number(stored.find(({ partition }) => partition.shard === row.shard)?.offset?.next ?? 0);
    const count = ids.filter((id) => id === row.id).length;
    if (count === 0 && row.hasFailed && isTolerant) continue;
    program.check(count > 0 || row.index >= next, 'only the offsets of written records are stored', row, next);
    if (isExact || tasks.mood !== 'careless')
      program.check(count === Number(row.index < next), 'a record exists once', row, count);
  }
  const isKnown = ({ partition }: { partition: SourceFields }): boolean => shards.includes(partition.shard as number);
  program.check(stored.every(isKnown), 'only yielded partitions are stored', stored);
}

/** A careless source, which reads pages of its shards in turn. */
class Source {
  readonly style: (typeof styles)[number];
  /** The stored offset of each shard, as far as the source has learned it. */
  readonly committed = shards.map(() => 0);
  readonly #tasks: Tasks;
  readonly #rows: readonly Row[];
  readonly #pageSize: number;
  readonly #advancesStored: boolean;
  readonly #bodies: Record<'read' | 'listeners', Body>;

  constructor(tasks: Tasks, rows: readonly Row[]) {
    const { program } = tasks;
    this.#tasks = tasks;
    this.#rows = rows;
    this.style = program.pick(styles);
    this.#pageSize = tasks.focus === 'source' ? 1 : program.pick([1, 3, 10]);
    this.#advancesStored = program.chance(0.5);
    this.#bodies = { read: tasks.body('read'), listeners: tasks.body('onWritten or onCommitted') };
    program.note('the source has', { offsets: this.style, pageSize: this.#pageSize });
    if (this.#advancesStored) program.note('the source advances the offsets that it has received');
  }

  async *read(life: Life, context: SourceContext<unknown>): AsyncIterable<SourceItem | SourceItem[]> {
    const { program, mood } = this.#tasks;
    const reused = { shard: 0 };
    const length = this.#rows.length / shards.length;
    const cursors = shards.map((shard) => {
      const stored = (context.offsets.get({ shard }) ?? { next: 0 }) as { next: number };
      return this.#advancesStored ? stored : { ...stored };
    });
    for (const shard of shards) this.committed[shard] = cursors[shard]?.next as number;
    context.offsets.onCommitted((position) => {
      const shard = position.partition.shard as number;
      this.committed[shard] = position.offset.next as number;
      // The partition may be the source's own object.
      return this.#bodies.listeners([position.offset], undefined);
    });
    for (let shard = 0; cursors.some(({ next }) => next < length); shard = 1 - shard) {
      const cursor = cursors[shard] as { next: number };
      const page = this.#rows.filter((row) => row.shard === shard).slice(cursor.next, cursor.next + this.#pageSize);
      if (page.length === 0) continue;
      cursor.next += page.length;
      await this.#tasks.work('source');
      await this.#bodies.read([], undefined, (isOk) => void (isOk || program.exercise('source', 'errors')));
      if (mood === 'careless' && program.chance(0.05)) void program.act();
      if (life.isStopped) program.exercise('source', 'closing');
      if (life.isStopped && program.chance(0.5)) this.#report(context);
      else {
        const partition = program.reusesArguments ? Object.assign(reused, { shard }) : { shard };
        const items = this.#itemsOf(page, partition, cursor);
        yield items;
        if (program.reusesArguments) this.#overwrite(items);
      }
    }
    await context.clock.sleep(2 ** 30);
  }

  #overwrite(items: SourceItem[]): void {
    this.#tasks.program.exercise('source', 'ownership');
    for (const item of items.splice(0))
      if (typeof item === 'object' && 'value' in item) change([item.key, item.value, item.headers], true);
  }

  #report({ errors }: SourceContext<unknown>): void {
    try {
      errors.report(new Error('the pool is closed'));
    } catch {
      // The source skips the page although the worker has refused that.
    }
  }

  #itemsOf(page: readonly Row[], partition: SourceFields, cursor: SourceFields): SourceItem[] {
    const { program, connect } = this.#tasks;
    if (this.style === 'shared by all records' && page.length > 1) program.exercise('source', 'progress');
    const items = page.map(({ id, shard, index }): SourceItem => {
      const hasCursor =
        this.style === 'shared by all records' || (this.style === 'in the last record' && id === page.at(-1)?.id);
      return {
        ...(this.style === 'in each record' && { partition, offset: { next: index + 1 } }),
        ...(hasCursor && { partition, offset: program.chance(0.5) ? cursor : { ...cursor } }),
        ...{ kafkaPartition: shard, key: Buffer.from(id), value: { id } },
        headers: [{ key: 'id', value: Buffer.from(id) }],
        onWritten: (written) => this.#bodies.listeners([written], undefined),
      };
    });
    if (this.style === 'in a last item') items.push({ partition, offset: cursor });
    return [...items, connect.transaction.commit];
  }
}
