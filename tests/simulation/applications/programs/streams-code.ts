/** The code that the programs with stores pass to Streams. It reuses its memory, and has one kind of trouble. */
import type { SerializeContext } from '@naru/client';
import type { AsyncSerdeOf, SerdeOf } from '@naru/streams';
import type { Program } from '../program.ts';
import type { Rule } from '../rules.ts';

export type Site = 'functions' | 'serdes' | 'processors' | 'stores';
export const troubles = ['none', 'fails', 'closes', 'is slow', 'computes'] as const;

/** The key and the value of a record have its number. The last records only advance the stream time. */
export const numberOf = (text: unknown): number => Number.parseInt(`${text}`.slice(1), 10);
export const recordCount = 12;

/** A buffer whose views the next write changes. */
export class Scratch {
  readonly #bytes = Buffer.alloc(64);

  write(text: string, at = 0): Buffer {
    return this.#bytes.subarray(at, at + this.#bytes.write(text, at));
  }
}

export class Code {
  /** `poison` is like `fails`, without the failures that need a second attempt. */
  readonly trouble: (typeof troubles)[number] | 'poison';
  readonly sites = new Set<Site>();
  /** Fails for this record at this site in every attempt. */
  readonly poison: { readonly site: Site; readonly number: number } | undefined;
  /** The numbers of the records that have entered the topology, once for each attempt. */
  readonly started: number[] = [];
  /** The application has called `close`, and has closed what its code needs. */
  isClosed = false;
  onWork = (_site: Site, _number: number): void => {};
  readonly #program: Program;
  readonly #scratch = new Scratch();
  /** The record for which each site fails once. */
  readonly #failing = new Map<Site, number>();
  #turn = { event: -1, computedMs: 0 };

  constructor(program: Program, trouble: Code['trouble']) {
    const anyRecord = (): number => program.pick([...Array(recordCount).keys()]);
    this.#program = program;
    this.trouble = trouble;
    if (trouble !== 'fails' && trouble !== 'poison') return;
    this.poison = { site: program.pick(['functions', 'processors']), number: anyRecord() };
    if (trouble === 'poison') return;
    for (const site of ['functions', 'serdes', 'processors', 'stores'] as const) this.#failing.set(site, anyRecord());
  }

  exercise(rule: Rule, ...sites: readonly Site[]): void {
    for (const site of sites) this.#program.exercise(`Streams ${site}`, rule);
  }

  /** The work of a site for one record. */
  work(site: Site, text: unknown): void {
    const [program, number] = [this.#program, numberOf(text)];
    if (!(number < recordCount)) return;
    this.sites.add(site);
    this.onWork(site, number);
    if (this.trouble === 'is slow') {
      program.note(`  one of the ${site} is slow for`, text);
      program.stage.process.block(70);
      this.exercise('slowness', site);
    } else if (this.trouble === 'computes') this.#compute(site);
    else if (this.isClosed) this.#fail(site, 'the pool is closed', 'closing');
    else if (site === this.poison?.site && number === this.poison.number) this.#fail(site, 'poison', 'errors');
    else if (this.#failing.get(site) === number) {
      this.#failing.delete(site);
      this.#fail(site, 'try again', 'retry', 'progress', 'errors');
    }
  }

  /** Calls the function at once, after some microtasks, or after some time. */
  timing(): <T>(call: () => T) => T | Promise<T> {
    const program = this.#program;
    const shared = Promise.resolve();
    return program.pick([
      (call) => call(),
      (call) => call(),
      async (call) => call(),
      (call) => shared.then(call),
      (call) => program.sleep(program.pick([0, 3, 20])).then(call),
    ] as (<T>(call: () => T) => T | Promise<T>)[]);
  }

  /** A serde of text that overwrites the bytes that it has read. */
  text(site?: Site): SerdeOf<string> {
    return {
      serialize: (text: string) => {
        if (site !== undefined) this.work(site, text);
        return this.#scratch.write(text);
      },
      deserialize: (bytes) => {
        const text = `${bytes}`;
        bytes.fill('#');
        return text;
      },
    };
  }

  /** The same for the values of a topic, with a header that repeats the value. */
  topicText(): AsyncSerdeOf<string> {
    const [text, timing] = [this.text('serdes'), this.timing()];
    const serialize = (value: string, context: SerializeContext) => {
      context.headers.push(['value', this.#scratch.write(value, 32)]);
      return timing(() => text.serialize(value as never, context));
    };
    return { serialize, deserialize: text.deserialize };
  }

  #fail(site: Site, message: string, ...rules: readonly Rule[]): never {
    this.#program.note(`  one of the ${site} fails: ${message}`);
    for (const rule of rules) this.exercise(rule, site);
    throw new Error(message);
  }

  #compute(site: Site): void {
    const { sim, stage } = this.#program;
    if (this.#turn.event !== sim.eventCount) this.#turn = { event: sim.eventCount, computedMs: 0 };
    stage.process.block(1);
    this.#program.check(++this.#turn.computedMs <= 20, 'quick functions share the event loop');
    this.exercise('timers', site);
  }
}
