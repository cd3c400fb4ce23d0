import type {
  Client,
  HeadersInput,
  Producer,
  ProducerOptions,
  ProducerRecord,
  RecordMetadata,
  SendManyError,
  SendOptions,
} from '@naru/client';
import { type Body, careless, change, resultCallback } from '../callbacks.ts';
import { expectToSettle, watched } from '../calls.ts';
import { type Send, Sends } from '../model/sends.ts';
import { ignore, type Program } from '../program.ts';
import type { Closable } from './lifecycle.ts';

type Text = Uint8Array | string;
type Target = Pick<Producer, 'send' | 'sendMany'>;

export function producerSettings(program: Program): ProducerOptions<Text, Text> {
  // The small buffer is full with about four records.
  const memory = program.pick([{}, { batchSize: 150 }, { batchSize: 150, bufferMemory: 300 }]);
  return { deliveryTimeoutMs: 4_000, maxBlockMs: 4_000, lingerMs: program.pick([0, 5, 30]), ...memory };
}

export function drawLimits(program: Program): SendOptions | undefined {
  if (program.chance(0.65)) return undefined;
  return program.some({ timeoutMs: 1 + program.moment(), signal: program.signal() }, 0.8);
}

/** A producer with careless callbacks, and the ways to send. Each way reports its result to the model. */
export class Writer {
  readonly producer: Producer;
  readonly sends: Sends;
  readonly #program: Program;
  readonly #hasPartitioner: boolean;
  readonly #callback: ReturnType<typeof resultCallback>;
  readonly #iterator: Body;

  constructor(program: Program, client: Client, settings: ProducerOptions<Text, Text> = {}) {
    this.#program = program;
    this.sends = new Sends(program);
    this.#callback = resultCallback(program, 'send callback');
    this.#iterator = careless(program, 'iterator');
    const callbacks = program.some(this.#callbacks());
    this.#hasPartitioner = 'partitioner' in callbacks;
    const options = { ...producerSettings(program), ...callbacks, ...settings };
    this.producer = watched(program, 'Producer', client.producer(options));
  }

  #callbacks(): ProducerOptions<Text, Text> {
    const serializer = careless(this.#program, 'serializer');
    const partitioner = careless(this.#program, 'partitioner', { except: ['overwrites its bytes'] });
    const blaming = <T>(value: unknown, body: Body, values: unknown[], correct: T): T => {
      const send = this.sends.find(value);
      let result: T | undefined;
      try {
        result = body(values, correct);
        return result;
      } finally {
        if (send !== undefined && result !== correct) send.mayFail = true;
      }
    };
    const scratch = Buffer.alloc(16);
    const serialize = (value: Text): Uint8Array => {
      const bytes = Buffer.from(value);
      const result = blaming(value, serializer, [value], bytes);
      return result === bytes ? scratch.subarray(0, bytes.copy(scratch)) : result;
    };
    return {
      key: { serialize: (key) => Buffer.from(key) },
      value: { serialize },
      partitioner: (request) => blaming(request.value, partitioner, [request], (request.key?.[0] ?? 0) % 2),
    };
  }

  /** Draws a record, and adds it to the model. */
  draw(given: Partial<Send> = {}): [ProducerRecord, Send] {
    const program = this.#program;
    const id = `r${this.sends.all.length}`;
    const key = program.pick(['a', 'b', 'c', null]);
    const { partition, timestamp } = program.some({ partition: program.pick([0, 1]), timestamp: 1.767e12 }, 0.3);
    const send: Send = {
      id,
      key,
      timestamp,
      topic: program.pick(['out', 'out', 'other']),
      hasHeader: program.chance(0.5),
      partition: partition ?? (this.#hasPartitioner ? (key?.charCodeAt(0) ?? 0) % 2 : undefined),
      sequence: 'calls',
      fate: { is: 'kept' },
      ...given,
      // A send from within another call has no defined place among the records of that call.
      ...(program.depth > 0 && !given.sequence?.startsWith('iterator') && { sequence: id }),
      mayFail: given.mayFail || program.isClosing,
    };
    this.sends.all.push(send);
    const text = (value: string): Text => (program.chance(0.6) ? Buffer.from(value) : value);
    const headers = program.pick([{ id: text(id) }, { id: [text(id)] }, [['id', text(id)]], new Map([['id', id]])]);
    const record = {
      topic: send.topic,
      key: key && text(key),
      value: text(id),
      ...(partition !== undefined && { partition }),
      ...(send.timestamp !== undefined && { timestamp: send.timestamp }),
      ...(send.hasHeader && { headers: headers as HeadersInput }),
    };
    return [record, send];
  }

  /** Sends in any way. Resolves when the records have succeeded or failed. */
  write(target: Target = this.producer, given: Partial<Send> = {}): Promise<void> {
    const ways = [this.#send, this.#send, this.#sendWithCallback, this.#sendArray, this.#sendIterator];
    return this.#exercising('producer', () => this.#program.pick(ways).call(this, target, given));
  }

  /** Notes what has happened while the records of a call were on their way. */
  #exercising(entryPoint: string, write: () => Promise<void>): Promise<void> {
    const program = this.#program;
    const [first, { isClosing, isDisturbed }] = [this.sends.all.length, program];
    const written = write();
    const own = this.sends.all.slice(first);
    const note = (): void => {
      if (!isClosing && program.isClosing) program.exercise(entryPoint, 'closing');
      if (own.some(({ outcome }) => outcome === 'definite')) program.exercise(entryPoint, 'errors');
      if (!program.reusesArguments || own.length === 0) return;
      program.exercise(entryPoint, 'ownership');
      if (isDisturbed || program.isDisturbed) program.exercise(entryPoint, 'retry');
    };
    written.then(note, ignore);
    return written;
  }

  #send(target: Target, given: Partial<Send>): Promise<void> {
    const limits = drawLimits(this.#program);
    const [record, send] = this.draw({ ...given, ...(limits && { mayFail: true }) });
    return target.send(record, limits).then(
      (metadata) => this.sends.succeed(send, metadata),
      (error) => this.sends.fail(send, error, limits && error === limits.signal?.reason ? 'definite' : undefined),
    );
  }

  #sendWithCallback(target: Target, given: Partial<Send>): Promise<void> {
    const [record, send] = this.draw(given);
    const { promise, resolve } = Promise.withResolvers<void>();
    expectToSettle(this.#program, `the callback for ${send.id}`, promise);
    target.send(record, (error, metadata) => {
      if (error === null) this.sends.succeed(send, metadata);
      else this.sends.fail(send, error);
      resolve();
      return this.#callback(error, metadata);
    });
    return promise;
  }

  #sendArray(target: Target, given: Partial<Send>): Promise<void> {
    const drawn = Array.from({ length: this.#program.pick([0, 2, 4, 9]) }, () => this.draw(given));
    const sends = drawn.map(([, send]) => send);
    const records = drawn.map(([record]) => record);
    return this.#settleAll(sends, target.sendMany(this.#program.chance(0.8) ? records : new Set(records)));
  }

  #sendIterator(target: Target, given: Partial<Send>): Promise<void> {
    const sends: Send[] = [];
    const program = this.#program;
    const records = this.#generate(sends, given);
    async function* slowly(): AsyncGenerator<ProducerRecord> {
      for (const record of records) {
        yield record;
        await program.sleep(program.pick([0, 10]));
      }
    }
    return this.#settleAll(sends, target.sendMany(program.chance(0.5) ? records : slowly()));
  }

  *#generate(sends: Send[], given: Partial<Send>): Generator<ProducerRecord> {
    const sequence = `iterator ${this.sends.all.length}`;
    while (sends.length < 4) {
      const [record, send] = this.draw({ ...given, sequence });
      sends.push(send);
      yield record;
      if (this.#program.reusesArguments) change(record, true);
      this.#iterator([], undefined, (isOk) => {
        // The call fails as a whole if its iterator throws.
        for (const each of sends) each.mayFail ||= !isOk;
      });
    }
  }

  stream(): Promise<void> {
    const written = this.#exercising("producer's stream", () => this.#stream());
    expectToSettle(this.#program, 'the stream', written);
    return written;
  }

  /** Closes or aborts the stream at its end, between two writes or at any moment. A rejected write stores nothing. */
  async #stream(): Promise<void> {
    const program = this.#program;
    const sends: Send[] = [];
    const writer = watched(program, 'StreamWriter', this.producer.stream().getWriter());
    writer.closed.catch(ignore);
    const writes: Promise<void>[] = [];
    let ended: Promise<unknown> | undefined;
    let isFlushed = false;
    const abort = (): Promise<void> => writer.abort(new Error('aborted by the application'));
    const end = (): Promise<unknown> => {
      ended ??= program.chance(0.6) ? writer.close().then(() => (isFlushed = true), ignore) : abort().catch(ignore);
      return ended;
    };
    if (program.chance(0.2)) void program.sleep(program.moment()).then(abort).catch(ignore);
    try {
      for (const record of this.#generate(sends, { fate: { is: 'kept', isShared: true } })) {
        // Node throws instead of rejecting while the stream's `close` is running.
        const written = (async () => writer.write(record))();
        writes.push(written);
        const settled = written.catch(ignore);
        if (program.chance(0.15)) void end();
        if (program.chance(0.1)) void program.act();
        if (program.chance(0.4)) await settled;
      }
    } catch {
      // The iterator has failed, and the stream is left open.
      ended ??= Promise.resolve();
    }
    await end();
    for (const [index, result] of (await Promise.allSettled(writes)).entries()) {
      const send = sends[index] as Send;
      if (result.status === 'rejected') this.sends.fail(send, result.reason, 'definite');
      else if (isFlushed) this.sends.succeed(send);
      else this.sends.fail(send, undefined, 'indefinite');
    }
  }

  async #settleAll(sends: readonly Send[], call: Promise<RecordMetadata[]>): Promise<void> {
    try {
      const results = await call;
      for (const [index, send] of sends.entries()) this.sends.succeed(send, results[index]);
    } catch (error) {
      const { produced = [], failures = [] }: Partial<SendManyError> = Object(error);
      for (const [index, send] of sends.entries()) {
        const failure = failures.find((each) => each.index === index);
        if (produced[index] !== undefined) this.sends.succeed(send, produced[index]);
        else this.sends.fail(send, failure?.error ?? error, failure?.error.outcome ?? 'indefinite');
      }
    }
  }

  flush(): Promise<void> {
    const options = this.#program.chance(0.3) ? { signal: this.#program.signal() } : {};
    return this.sends.awaitedBy(() => this.producer.flush(options));
  }

  /** Adds the check that closing the part waits for the sends. */
  awaiting(part: Closable): Closable {
    return {
      close: (options) => this.sends.awaitedBy(() => part.close(options)),
      [Symbol.asyncDispose]: () => this.sends.awaitedBy(() => part[Symbol.asyncDispose]()),
    };
  }
}
