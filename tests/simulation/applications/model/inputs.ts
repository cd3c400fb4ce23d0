import { isDeepStrictEqual } from 'node:util';
import { type ConsumerRecord, type Serde, type SerializeContext, serdes } from '@naru/client';
import type { Program } from '../program.ts';

/** Keys for every deserializer of the SDK. */
export const keysBySerde: Readonly<Record<keyof typeof serdes, readonly unknown[]>> = {
  string: ['a', '', 'null'],
  bytes: [Buffer.of(0xfe), Buffer.of(0xff), Buffer.of()],
  short: [0, -1],
  integer: [0, 2 ** 31 - 1],
  long: [1n, 2n ** 62n, 2n ** 62n + 1n],
  float: [0.5, Number.NaN],
  double: [-0, Number.NaN, Number.POSITIVE_INFINITY],
  boolean: [true, false],
  uuid: ['6f1c0e9a-3b52-4d7e-8a10-5c2f9b4e7d31'],
  json: [{ id: 1_234_567_890_123_456_789n }, [1, { a: null }], 'a', 1],
  nothing: [],
};

/** A record of the topic `in`. Its value is `{ id }` as JSON, and it has the header `id`. */
export interface Input {
  readonly id: string;
  readonly partition: number;
  readonly offset: number;
  readonly key: unknown;
  wasDelivered?: boolean;
  /** The application has processed the record, or has chosen to pass it. */
  isDone?: boolean;
  /** The record was done behind an open one when its run ended, so the next run must finish it again. */
  isRepeated?: boolean;
  /** The application has chosen to pass the record without a result. */
  isSkipped?: boolean;
  /** The application's own code has failed for the record, which justifies a dead letter. */
  hasFailed?: boolean;
  /** A handler has changed the record that it received. */
  wasChanged?: boolean;
  /** A callback has replaced the value, so the model does not know it. */
  isReplaced?: boolean;
}

const firstPartLength = 4;

export type AnyRecord = ConsumerRecord<unknown, unknown>;

/** The model of all readers: what the application has done with each record. */
export class Inputs {
  readonly all: readonly Input[];
  readonly keySerde: keyof typeof serdes;
  /** Whether the SDK may pass a failed record without telling the application, as with a dead letter topic. */
  passesFailures = false;
  /** With explicit acknowledgements, a record may start before the earlier ones are done. */
  isAcknowledged = false;
  readonly #program: Program;
  /** Transaction markers leave gaps between the offsets. */
  readonly #hasMarkers: boolean;
  readonly #keys: Serde<unknown>;

  constructor(program: Program) {
    const keySerde = program.pick(Object.keys(keysBySerde) as (keyof typeof serdes)[]);
    this.#keys = serdes[keySerde]() as Serde<unknown>;
    this.#program = program;
    this.keySerde = keySerde;
    this.#hasMarkers = program.chance(0.2);
    this.all = Array.from({ length: program.pick([6, 12, 20]) }, (_, index) => {
      const [partition, offset] = [index % 2, (index >> 1) + Number(this.#hasMarkers && index >= firstPartLength)];
      return { id: `${partition}@${offset}`, partition, offset, key: program.pick([...keysBySerde[keySerde], null]) };
    });
    program.note('the input has', { records: this.all.length, keySerde, hasMarkers: this.#hasMarkers });
  }

  /** Writes the records in two parts. The second part may arrive while the application runs. */
  async write(): Promise<void> {
    const program = this.#program;
    const transactionalId = this.#hasMarkers ? 'input' : '';
    const producer = program.stage.observer.producer({ key: this.#keys, batchSize: 250, lingerMs: 0, transactionalId });
    const records = this.all.map(({ id, partition, key }) => ({
      topic: 'in',
      partition,
      key,
      value: textOf(id),
      headers: { id },
    }));
    const send = (part: typeof records): Promise<unknown> =>
      this.#hasMarkers ? producer.transaction((transaction) => transaction.sendMany(part)) : producer.sendMany(part);
    await send(records.splice(0, firstPartLength));
    if (program.chance(0.7)) await send(records);
    else program.sim.at(50 + program.moment() / 3, () => void send(records));
  }

  /** Finds the input of a record, a dead letter, or the context of a deserializer. */
  find({ headers }: Pick<AnyRecord, 'headers'>): Input | undefined {
    const id = headers.find(([name]) => name === 'id')?.[1]?.toString();
    return this.all.find((input) => input.id === id);
  }

  /** Checks the content of a record that the application receives. */
  receive(receiver: string, record: AnyRecord): Input {
    const { topic, partition, offset, key, value } = record;
    const input = this.all.find(({ id }) => id === `${partition}@${offset}`) ?? { id: '', partition, offset: 0, key };
    const hasValue = Buffer.isBuffer(value) ? `${value}` === textOf(input.id) : Object(value).id === input.id;
    const hasKey = isDeepStrictEqual(key, input.key) || record.error !== undefined;
    const isOriginal = topic === 'in' && this.find(record) === input && hasKey && (hasValue || !!input.isReplaced);
    this.#program.note(`  ${receiver} receives ${input.id}`);
    this.#program.check(isOriginal, `${receiver} receives the original record`, record);
    input.wasDelivered = true;
    return input;
  }

  /** Checks that all earlier records of the partition or key are finished, or are delivered together with this one. */
  checkOrder(input: Input, orderBy: 'partition' | 'key', together: readonly Input[] = []): void {
    const open = this.open()
      .filter(({ partition, offset }) => partition === input.partition && offset < input.offset)
      .filter(({ wasDelivered }) => !(wasDelivered && this.isAcknowledged))
      .find((each) => !together.includes(each) && (orderBy === 'partition' || Object.is(each.key, input.key)));
    this.#program.check(open === undefined, 'records are processed in order', input.id, open);
  }

  open(): Input[] {
    return this.all.filter(({ isDone, hasFailed }) => !isDone && !(hasFailed && this.passesFailures));
  }

  checkCommit(offsets: readonly number[]): void {
    const passed = this.open().find((input) => isBelow(input, offsets));
    this.#program.note('the committed offsets are', offsets);
    this.#program.check(passed === undefined, 'only processed records are committed', offsets, passed);
  }

  /** A new run reads each partition from its first unfinished record. */
  beginRun(): void {
    const unfinished = new Set<number>();
    for (const input of this.all) {
      input.isRepeated ||= input.isDone === true && unfinished.has(input.partition);
      if (!input.isDone || input.isRepeated) unfinished.add(input.partition);
    }
  }

  checkAllCommitted(offsets: readonly number[]): void {
    const next = this.all.filter(({ partition, offset }) => offset === offsets[partition]);
    const missed = next.find((input) => input.isDone && !(input.isSkipped || input.hasFailed || input.isRepeated));
    this.#program.check(missed === undefined, 'close commits the processed records', offsets, missed);
  }

  checkLetter(input: Input, error: unknown): void {
    this.#program.check(!!input.hasFailed, 'only a failed record becomes a dead letter', input.id, error);
  }

  /** From now on, a failed record is finished only if the topic `dead` has its letter. */
  async readLetters(): Promise<void> {
    const context: SerializeContext = { topic: 'in', part: 'key', headers: [] };
    for (const letter of await this.#program.stage.read('dead')) {
      const origin = (part: string): unknown => letter.headers.find(([name]) => name.endsWith(part))?.[1];
      const input = this.all.find(({ id }) => id === `${origin('.partition')}@${origin('.offset')}`);
      const key = input === undefined || input.key === null ? null : this.#keys.serialize(input.key, context);
      const isOriginal =
        `${letter.value}` === textOf(input?.id) && letter.key?.join() === key?.join() && this.find(letter) === input;
      this.#program.check(isOriginal, 'a dead letter has the original content', letter);
      if (input === undefined) continue;
      this.checkLetter(input, letter.headers.join(' '));
      input.isDone = true;
    }
    this.passesFailures = false;
  }

  /** Checks that the topic `out` has one result for each committed record, and no other. */
  async checkExactlyOnce(offsets: readonly number[]): Promise<void> {
    const results = (await this.#program.stage.read('out')).map(({ value }) => `${value}`);
    for (const input of this.all) {
      const count = results.filter((id) => id === input.id).length;
      const isSkipped = count === 0 && !!input.isSkipped;
      this.#program.check(isSkipped || count === Number(isBelow(input, offsets)), 'a result exists once', input, count);
    }
  }
}

export function finish(inputs: readonly Input[]): void {
  for (const input of inputs) input.isDone = true;
}

export function skip(inputs: readonly Input[]): void {
  for (const input of inputs) input.isDone = input.isSkipped = true;
}

export function isBelow({ partition, offset }: Input, offsets: readonly number[]): boolean {
  return offset < (offsets[partition] ?? 0);
}

function textOf(id: string | undefined): string {
  return JSON.stringify({ id });
}
