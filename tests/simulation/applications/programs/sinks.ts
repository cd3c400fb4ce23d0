import type { TopicPartition } from '@naru/client';
import type { SinkContext, SinkRecord, SinkTask } from '../../../../services/connect/src/index.ts';
import { type Body, change } from '../callbacks.ts';
import { type Input, Inputs, isBelow } from '../model/inputs.ts';
import type { Program } from '../program.ts';
import { groupId } from '../stage.ts';
import { Pipelines } from './connect-pipelines.ts';
import { type Life, Tasks } from './connect-tasks.ts';
import { disturb } from './lifecycle.ts';

/** What `flush` does with the buffer. */
const flushes = ['keeps it until it is written', 'empties it first', 'returns offsets', 'returns rows'] as const;

export async function sinkProgram(program: Program): Promise<void> {
  const { stage } = program;
  const tasks = new Tasks(program, 'sink');
  const inputs = new Inputs(program);
  const pipelines = new Pipelines(tasks, (id) => inputs.all.find((input) => input.id === id));
  const sink = new Sink(tasks, inputs, pipelines);
  const [isTolerant, isLate] = [program.chance(0.6), program.chance(0.15)];
  await stage.createTopics('in', 'dead');
  await stage.committed();
  const config = {
    topics: 'in',
    'consumer.override.group.id': groupId,
    ...(isLate && { 'consumer.override.auto.offset.reset': 'latest' }),
    ...(isTolerant && {
      'errors.tolerance': 'all',
      'errors.deadletterqueue.topic.name': 'dead',
      'errors.deadletterqueue.context.headers.enable': 'true',
    }),
    ...pipelines.config,
  };
  await tasks.configure({}, config, (life) => ({
    ...pipelines.pluginsOf(life),
    './connector.ts': tasks.connect.sink({ config: {}, start: (context) => sink.start(life, context) }),
  }));
  if (isLate) {
    tasks.start();
    await program.sleep(program.pick([300, 1_500]));
    await tasks.stop();
    program.exercise('sink', 'start');
  }
  sink.hasInput = true;
  await inputs.write();

  let isFinished = false;
  inputs.passesFailures = isTolerant;
  stage.onCommit((offsets) => {
    inputs.checkCommit(offsets);
    isFinished = inputs.all.every((input) => isBelow(input, offsets));
  });
  if (tasks.mood === 'careless') {
    disturb(program);
    if (program.chance(0.3)) program.sim.at(program.moment(), () => tasks.start(1));
  }
  const isRefused = (): boolean => tasks.traces.some((trace) => trace.includes('flush must return'));
  await tasks.run(() => isFinished || isRefused());
  program.sim.network.resetConnections('app');
  await program.sleep(50);
  const offsets = await stage.committed();
  await inputs.readLetters();
  inputs.checkCommit(offsets);
}

/** A careless sink. A record is done when it has reached the target. */
class Sink {
  readonly flush: (typeof flushes)[number] | undefined;
  /** The sink misbehaves only when its start position is known. */
  hasInput = false;
  readonly #tasks: Tasks;
  readonly #inputs: Inputs;
  readonly #pipelines: Pipelines;
  readonly #bodies: Record<'put' | 'flush' | 'others', Body>;
  readonly #keepsRecords: boolean;
  #reportsLeft: number;
  #failuresLeft = 5;

  constructor(tasks: Tasks, inputs: Inputs, pipelines: Pipelines) {
    const { program } = tasks;
    this.#tasks = tasks;
    this.#inputs = inputs;
    this.#pipelines = pipelines;
    this.flush = tasks.mood === 'careless' && program.chance(0.5) ? program.pick(flushes) : undefined;
    this.#keepsRecords = this.flush === 'keeps it until it is written' && program.chance(0.5);
    this.#reportsLeft = tasks.mood === 'careless' ? program.pick([0, 2]) : 0;
    const others = tasks.body('start, open, idle, close or stop', { except: ['returns nothing'] });
    this.#bodies = { put: tasks.body('put'), flush: tasks.body('flush', { except: ['returns nothing'] }), others };
    program.note('flush', this.flush);
  }

  start(life: Life, context: SinkContext<unknown>): SinkTask {
    const { program } = this.#tasks;
    const other = <T>(argument: unknown, result: T): T =>
      this.hasInput ? this.#bodies.others([argument], result) : result;
    const buffer: Input[] = [];
    const close = (partitions: readonly TopicPartition[]): undefined => {
      const kept = buffer.filter((input) => !partitions.some(({ partition }) => partition === input.partition));
      buffer.splice(0, buffer.length, ...kept);
      return other(partitions, undefined);
    };
    return other(undefined, {
      put: (records) => this.#put(life, context, records, this.flush && buffer),
      ...(this.flush && { flush: () => this.#flush(buffer) as undefined }),
      ...(this.#keepsRecords && { keepsRecords: true }),
      ...(this.#tasks.mood === 'busy' && { recordsPerPut: 1 }),
      ...program.some({
        isRepeatable: true,
        open: (partitions: unknown) => other(partitions, undefined),
        close,
        idle: () => other(this.#writeEarly('idle', buffer), undefined),
        stop: () => other(undefined, undefined),
      }),
    });
  }

  async #put(
    life: Life,
    context: SinkContext<unknown>,
    records: readonly SinkRecord[],
    buffer?: Input[],
  ): Promise<void> {
    const { program } = this.#tasks;
    program.check(!life.isStopped, 'no record starts after the stop');
    if (this.#tasks.mood === 'careless' && program.chance(0.25)) void program.act();
    const accepted: Input[] = [];
    for (const record of records) {
      await this.#tasks.work('sink');
      const input = this.#receive(record);
      if (life.isStopped) program.exercise('sink', 'closing');
      if (!life.isStopped && !(this.#reportsLeft > 0 && program.chance(0.2))) accepted.push(input);
      else this.#report(life, context, record, input);
    }
    if (buffer) this.#writeEarly('put', buffer);
    this.#tasks.spoil('sink', records);
    await this.#bodies.put([records], undefined, (isOk) => {
      if (isOk && buffer) buffer.push(...accepted);
      else if (isOk) this.#write(accepted);
    });
    if (!program.reusesArguments) return;
    program.exercise('sink', 'ownership');
    change(records, true);
  }

  #receive({ origin, topic, key, keySchema, value, headers }: SinkRecord): Input {
    // The manual forbids changes of schemas.
    for (const schema of [keySchema, ...headers.map((header) => header.schema)]) Object.freeze(schema);
    const { program } = this.#tasks;
    const id = `${origin.partition}@${origin.offset}`;
    const input = this.#inputs.all.find((each) => each.id === id) ?? { id, partition: 0, offset: 0, key: null };
    const serde = program.sdk.serdes[this.#inputs.keySerde]() as {
      serialize(key: unknown, context: object): Uint8Array;
    };
    const bytes = input.key === null ? undefined : serde.serialize(input.key, {}).join();
    const hasContent = Object(value).id === id && this.#pipelines.isOriginal(value) && `${headers[0]?.value}` === id;
    const isOriginal = topic === 'in' && hasContent && (key as Buffer | null)?.join() === bytes;
    program.note(`  put receives ${id}`);
    program.check(isOriginal, 'put receives the original record', { id, topic, key, value, headers });
    return input;
  }

  /** The sink may ignore that the worker refuses to skip the record. */
  #report(life: Life, { errors }: SinkContext<unknown>, record: SinkRecord, input: Input): void {
    const { program } = this.#tasks;
    this.#reportsLeft--;
    input.hasFailed ||= !life.isStopped;
    program.note(`  put reports ${input.id}`);
    program.exercise('sink', 'errors');
    try {
      errors.report(record, new Error('refused'));
    } catch (error) {
      if (program.chance(0.5)) throw error;
    }
  }

  /** Sometimes writes the buffer outside of `flush`. Without `keepsRecords`, a failure loses it. */
  #writeEarly(method: string, buffer: Input[]): void {
    const { program, connect } = this.#tasks;
    if (buffer.length === 0 || this.flush === 'returns offsets' || !program.chance(0.3)) return;
    if (program.chance(0.5) || this.#failuresLeft-- <= 0) this.#write(buffer.splice(0));
    else {
      if (!this.#keepsRecords) buffer.length = 0;
      program.note(`  ${method} fails to write its buffer`);
      throw new connect.RetriableError('try again');
    }
  }

  #flush(buffer: Input[]): unknown {
    const { program, connect } = this.#tasks;
    const taken = this.flush === 'keeps it until it is written' ? [...buffer] : buffer.splice(0);
    const offsets = taken.map(({ partition, offset }) => ({ topic: 'in', partition, offset: BigInt(offset + 1) }));
    const rows = taken.map(({ id }) => ({ id }));
    // The last records may have been skipped, so a sink that has written everything returns nothing.
    const isPartial = this.flush === 'returns offsets' && taken.length > 0;
    const result = isPartial ? offsets : this.flush === 'returns rows' && rows.length > 0 ? rows : undefined;
    if (program.chance(0.3) && this.#failuresLeft-- > 0) {
      program.note('  flush asks for a retry');
      program.exercise('sink', 'progress');
      throw new connect.RetriableError('try again');
    }
    return this.#bodies.flush([], result, (isOk) => {
      if (!isOk) return;
      buffer.length = 0;
      this.#write(taken);
    });
  }

  #write(inputs: readonly Input[]): void {
    const { program, mood } = this.#tasks;
    for (const input of inputs) {
      program.check(mood === 'careless' || !input.isDone, 'a sink that advances receives each record once', input.id);
      input.isDone = true;
    }
  }
}
