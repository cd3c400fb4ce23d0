import type { Client } from '@naru/client';
import { defer } from 'rxjs';
import type { Program } from '../program.ts';
import { type Developer, Outage } from './developer.ts';
import type { Ledger, Order } from './ledger.ts';

export const troubles = [
  'some records fail',
  'one record is stuck',
  'a record is postponed',
  'a record is unrecoverable',
] as const;
export const outputs = ['results are stored', 'results are sent', 'results are sent with a callback'] as const;
export const observableHandler = 'a handler returns an Observable';

export type Trouble = (typeof troubles)[number];
export type Handle = (order: Order) => Promise<void>;

const postponedMs = 150;
/** The record that has the trouble. It is the first one of partition 0, unless that is aborted. */
const troubledId = 0;

/** What the application does with each record. */
export class Work {
  /** Whether a stuck record still hangs or fails. */
  isStuck = true;
  readonly #program: Program;
  readonly #ledger: Ledger;
  readonly #developer: Developer;
  readonly #trouble: Trouble | undefined;
  readonly #output: (typeof outputs)[number];
  readonly #durationMs: number;
  /** How often each record is going to fail. */
  readonly #failures = new Map<number, number>();
  readonly #hangs: boolean;
  #troubledRuns = 0;

  constructor(
    program: Program,
    { ledger, developer }: { ledger: Ledger; developer: Developer },
    choices: { trouble: Trouble | undefined; output: (typeof outputs)[number]; failuresMax: number },
  ) {
    this.#program = program;
    this.#ledger = ledger;
    this.#developer = developer;
    this.#trouble = choices.trouble;
    this.#output = choices.output;
    this.#durationMs = program.pick([0, 2, 10]);
    this.#hangs = program.chance(0.5);
    for (const choice of [choices.trouble, choices.output]) if (choice !== undefined) program.choose(choice);
    if (choices.trouble === 'some records fail')
      for (const id of [program.pick([0, 5, 6]), program.pick([9, 15])])
        this.#failures.set(id, program.pick([1, choices.failuresMax]));
    if (choices.output !== 'results are sent') return;
    developer.mayMake('a value is undefined', 0.4);
    developer.mayMake('send has the option of schedule', 0.4);
  }

  /** Returns the function that handles a record in one process. */
  handleIn(client: Client): Handle {
    const producer = this.#output === 'results are stored' ? undefined : client.producer();
    return async ({ id }) => {
      if (this.#durationMs > 0) await this.#program.sleep(this.#durationMs);
      await this.#failIfTroubled(id);
      if (producer === undefined) return this.#ledger.handle(id);
      const record = { topic: 'out', key: `${id}`, value: `${id}` };
      if (this.#output === 'results are sent with a callback') {
        return void producer.send(record, (error) => {
          // A stream works through its buffer after the client has closed. The ledger notices if that is committed.
          if (error === null) this.#ledger.handle(id);
          else if (!/closed/.test(error.message)) this.#developer.read(error);
        });
      }
      if (this.#developer.makes('a value is undefined')) record.value = undefined as never;
      const isDelayed = this.#developer.makes('send has the option of schedule');
      await producer.send(record, isDelayed ? ({ delayMs: 86_400_000 } as never) : undefined).catch((cause) => {
        // Where a handler is retried, its error appears only in the log.
        if (!/closed/.test(cause.message)) this.#developer.read(cause);
        throw new Outage(`record ${id} was not sent`, { cause });
      });
      for (const mistake of ['a value is undefined', 'send has the option of schedule'] as const)
        this.#developer.checkNoticed(mistake);
      this.#ledger.handle(id);
    };
  }

  readonly deadLetter = async ({ id }: Order, error: unknown): Promise<void> => {
    const isFinal = this.#trouble === 'a record is unrecoverable' && id === troubledId;
    this.#program.check(isFinal, 'only a failed record becomes a dead letter', id, error);
    this.#ledger.handle(id);
    this.#troubledRuns = 0;
  };

  /** Checks that each handled record has reached the topic `out`. */
  async checkSent(): Promise<void> {
    if (this.#output === 'results are stored') return;
    const sent = new Set((await this.#program.stage.read('out')).map(({ value }) => Number(`${value}`)));
    if (this.#trouble === 'a record is unrecoverable') sent.add(troubledId);
    const missing = this.#ledger.due.find(({ id, isHandled }) => isHandled && !sent.has(id));
    this.#program.check(missing === undefined, 'a successful send is stored', missing);
  }

  async #failIfTroubled(id: number): Promise<void> {
    const program = this.#program;
    const failures = this.#failures.get(id) ?? 0;
    this.#failures.set(id, failures - 1);
    if (failures > 0) throw new Outage(`record ${id} has failed`);
    if (id !== troubledId) return;
    if (this.#trouble === 'a record is postponed' && ++this.#troubledRuns <= 4)
      throw new program.sdk.PostponeError(postponedMs);
    if (this.#trouble === 'a record is unrecoverable') {
      const isRepeated = this.#troubledRuns++ > 0 && !program.isClosing;
      program.check(!isRepeated, 'an unrecoverable record is not retried');
      throw new program.sdk.UnrecoverableError('the order is invalid');
    }
    if (this.#trouble !== 'one record is stuck') return;
    while (this.#hangs && this.isStuck) await program.sleep(50);
    if (this.isStuck) throw new Outage(`record ${id} is stuck`);
  }
}

/** Chooses the form of a handler. The function that it returns gives that form to some work. */
export function handlerForm(
  program: Program,
  developer: Developer,
): <T>(work: (value: T) => Promise<void>) => (value: T) => unknown {
  const isObservable = program.chance(0.25) && program.choose(observableHandler);
  const isWrapped = program.chance(0.5);
  developer.mayMake('a handler is a generator', 0.15);
  return <T>(work: (value: T) => Promise<void>) => {
    async function* generator(value: T): AsyncGenerator<void> {
      yield work(value);
    }
    if (developer.makes('a handler is a generator')) return isWrapped ? (value: T) => generator(value) : generator;
    return isObservable ? (value: T) => defer(() => work(value)) : work;
  };
}
