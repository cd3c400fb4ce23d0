import { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { Consumer, Producer, RunOptions } from '@naru/client';
import { from, lastValueFrom, mergeMap } from 'rxjs';
import { listener } from '../callbacks.ts';
import { onError, watched } from '../calls.ts';
import { type AnyRecord, finish, type Input, type Inputs } from '../model/inputs.ts';
import type { Program } from '../program.ts';
import type { Acknowledger } from './acknowledger.ts';
import { deadLetterFunction, type Handler } from './handlers.ts';

export type AnyConsumer = Consumer<unknown, unknown>;
export type Way = 'records' | 'batches' | 'poll' | 'run';

interface ReaderParts {
  readonly inputs: Inputs;
  readonly handler: Handler;
  /** Set with explicit acknowledgements. */
  readonly acknowledger: Acknowledger | undefined;
  /** The option of the consumer. */
  readonly repeatUnfinished: boolean | undefined;
}

/** The ways to read from a consumer. Each tells the model when a record counts as processed. */
export class Reader {
  readonly #program: Program;
  readonly #consumer: AnyConsumer;
  readonly #inputs: Inputs;
  readonly #handler: Handler;
  readonly #acknowledger: Acknowledger | undefined;
  readonly #repeatsByDefault: boolean;
  /** The records of the last poll, or at which a loop was left. They count as processed when reading continues. */
  #left: readonly Input[] = [];

  constructor(
    program: Program,
    consumer: AnyConsumer,
    { inputs, handler, acknowledger, repeatUnfinished }: ReaderParts,
  ) {
    this.#program = program;
    this.#consumer = consumer;
    this.#inputs = inputs;
    this.#handler = handler;
    this.#acknowledger = acknowledger;
    this.#repeatsByDefault = repeatUnfinished ?? true;
  }

  /** Reads again after an error or a `break`, until the program closes or gives up. */
  async restart(ways: readonly (() => Promise<void>)[]): Promise<void> {
    const program = this.#program;
    const givesUp = program.chance(0.25);
    for (let round = 0; !program.isClosing; round++) {
      finish(this.#left);
      await program
        .pick(ways)()
        .catch((error) => onError(program, 'reading', error));
      if (givesUp && this.#inputs.all.some(({ wasDelivered }) => wasDelivered) && program.chance(0.5)) return;
      if (program.chance(0.7)) await program.sleep(program.moment() / 5 + round);
    }
  }

  async records(): Promise<void> {
    const options = { ...this.#signal(), ...this.#program.some({ repeatUnfinished: true }, 0.15) };
    for await (const record of Object.keys(options).length > 0 ? this.#consumer.records(options) : this.#consumer) {
      const held = await this.#process('records', record, [record], options.repeatUnfinished);
      if (this.#program.chance(0.1)) return this.#break(held, [record]);
      finish(held);
    }
  }

  async batches(): Promise<void> {
    const program = this.#program;
    const options = {
      ...this.#signal(),
      ...program.some({ repeatUnfinished: true }, 0.15),
      ...program.some({ maxRecords: 2, includeEmpty: true }),
    };
    for await (const batch of this.#consumer.batches(options)) {
      const records = [...batch.records];
      const held = await this.#process('batches', batch, batch.records, options.repeatUnfinished);
      if (program.chance(0.4)) {
        finish(held);
        const { commit, nextOffset } = watched(program, 'PolledBatch', batch);
        const committed = program.chance(0.5) ? commit() : this.#consumer.commitSync([nextOffset()]);
        if (program.chance(0.5)) await committed;
      }
      if (program.chance(0.2)) return this.#break(held, records);
      finish(held);
    }
  }

  async poll(): Promise<void> {
    const onDecompressed = listener(this.#program, 'onDecompressed', { carelessness: 0.1 });
    const limits = this.#program.some({ decodeLimits: { batchBytes: 1e6, pollBytes: 300, onDecompressed } }, 0.3);
    const records = await this.#consumer.poll(this.#program.pick([0, 300]), { ...this.#signal(), ...limits });
    if (records.length > 0) await this.#process('poll', records, records);
  }

  /** Reads ahead through a Node stream or RxJS, which is safe only with acknowledgements. */
  async feed(): Promise<void> {
    const [program, consumer] = [this.#program, this.#consumer];
    const handle = async (record: AnyRecord): Promise<void> => {
      const input = this.#inputs.receive('a pipeline', record);
      // RxJS works through its queue without the SDK, which therefore cannot yield for it.
      await program.sleep(0);
      await this.#handler.handle('records', record, [input]);
      this.#acknowledger?.acknowledge(record, input);
    };
    if (program.chance(0.5))
      return lastValueFrom(from(consumer).pipe(mergeMap(handle, program.pick([1, 4]))), { defaultValue: undefined });
    const write = (record: AnyRecord, _: unknown, done: (error?: Error) => void): void =>
      void handle(record).then(
        () => done(),
        (cause) => done(new Error('the write has failed', { cause })),
      );
    await pipeline(Readable.from(consumer), new Writable({ objectMode: true, write }));
  }

  /** Leaves a loop. Records that are not acknowledged are read again. */
  #break(held: readonly Input[], records: readonly AnyRecord[]): void {
    this.#program.note('break');
    if (this.#acknowledger !== undefined || this.#program.chance(0.5)) return;
    finish(held);
    this.#consumer.acknowledge(records);
  }

  /** Returns the records that count as processed when the reader continues. */
  async #process(
    way: Way,
    argument: unknown,
    given: readonly AnyRecord[],
    repeatsUnfinished = this.#repeatsByDefault,
  ): Promise<Input[]> {
    const [records, acknowledger] = [[...given], this.#acknowledger];
    const held = records.map((record) => this.#inputs.receive('a loop', record));
    for (const [index, input] of held.entries()) this.#inputs.checkOrder(input, 'partition', held.slice(0, index));
    this.#handler.checkStart(way, held);
    this.#left = acknowledger || (repeatsUnfinished && way !== 'poll') ? [] : held;
    const acknowledge = (): void => {
      for (const [index, record] of records.entries()) acknowledger?.acknowledge(record, held[index] as Input);
    };
    try {
      await this.#handler.handle(way, argument, held);
    } catch (error) {
      // No later poll repeats these records, so the application gives them up.
      if (way === 'poll') acknowledge();
      throw error;
    }
    acknowledge();
    return acknowledger ? [] : held;
  }

  async run(): Promise<void> {
    const [program, inputs] = [this.#program, this.#inputs];
    const options = this.#runOptions();
    const deadLetter = program.pick([undefined, null as never, 'dead', deadLetterFunction(program, inputs)]);
    inputs.passesFailures ||= deadLetter === 'dead';
    this.#inputs.beginRun();
    await this.#consumer.run({ ...options, deadLetter }, (record, { signal }) => {
      const input = inputs.receive('a handler', record);
      inputs.checkOrder(input, options.orderBy ?? 'partition');
      this.#handler.checkStart('run', [input]);
      const handled = this.#handler.handle('run', record, [input], signal);
      const acknowledge = (): void => this.#acknowledger?.acknowledge(record, input);
      return handled === undefined ? acknowledge() : this.#handler.returned(handled.then(acknowledge));
    });
  }

  async runExactlyOnce(exactlyOnce: Producer): Promise<void> {
    const options = this.#runOptions();
    await this.#consumer.run({ ...options, exactlyOnce }, (record, { signal, transaction }) => {
      const input = this.#inputs.receive('a handler', record);
      this.#inputs.checkOrder(input, options.orderBy ?? 'partition');
      void transaction.send({ topic: 'out', value: input.id });
      this.#handler.checkStart('run', [input]);
      return this.#handler.handle('run', record, [input], signal);
    });
  }

  #runOptions(): Omit<RunOptions<unknown, unknown>, 'deadLetter'> {
    const program = this.#program;
    const concurrency = program.chance(0.05) ? Number.NaN : program.pick([2, 8]);
    const retry = { attempts: program.pick([2, 3]), backoffMs: program.pick([0, 50]) };
    return { ...this.#signal(), ...program.some({ concurrency, orderBy: 'key', retry }, 0.6) };
  }

  #signal(): { signal?: AbortSignal } {
    return this.#program.chance(0.3) ? { signal: this.#program.signal() } : {};
  }
}
