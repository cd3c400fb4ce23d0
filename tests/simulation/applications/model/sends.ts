import { isDeepStrictEqual } from 'node:util';
import type { ConsumerRecord, KafkaError, RecordMetadata } from '@naru/client';
import type { Program } from '../program.ts';

/** What becomes of acknowledged records, which an abort or a cancellation can still discard. */
export interface Fate {
  is: 'kept' | 'discarded' | 'unknown';
  /** The records fail together. */
  readonly isShared?: boolean;
}

/** A record as the application has given it to a producer. Its value and its header `id` are its id. */
export interface Send {
  readonly id: string;
  readonly topic: string;
  readonly key: string | null;
  readonly hasHeader: boolean;
  readonly timestamp: number | undefined;
  readonly partition: number | undefined;
  /** The sends of a sequence keep their order. An iterator has its own sequence, because it is read later. */
  readonly sequence: string;
  readonly fate: Fate;
  /** The application has given this record a reason to fail. */
  mayFail: boolean;
  repeats?: boolean;
  notBeforeMs?: number;
  outcome?: 'acknowledged' | 'definite' | 'indefinite';
  position?: Partial<RecordMetadata>;
}

/** The model of a producer: a list of the sends, which is compared with the topics. */
export class Sends {
  readonly all: Send[] = [];
  readonly #program: Program;

  constructor(program: Program) {
    this.#program = program;
  }

  find(value: unknown): Send | undefined {
    const id = value instanceof Uint8Array ? Buffer.from(value).toString() : value;
    return this.all.find((send) => send.id === id);
  }

  succeed(send: Send, { partition, offset }: Partial<RecordMetadata> = {}): void {
    this.#settle(send, 'acknowledged');
    send.position = { ...(partition !== undefined && { partition }), ...(offset !== undefined && { offset }) };
  }

  fail(send: Send, error: unknown, outcome = (error as KafkaError | undefined)?.outcome): void {
    const program = this.#program;
    this.#settle(send, outcome ?? 'indefinite');
    const isCutOff = send.sequence.startsWith('iterator') && program.isClosing;
    const hasReason = send.mayFail || send.fate.isShared || isCutOff || program.isDisturbed || program.isHurried;
    program.check(hasReason, 'a record fails only for a reason of its own', send.id, error);
  }

  #settle(send: Send, outcome: NonNullable<Send['outcome']>): void {
    this.#program.check(send.outcome === undefined, 'a send settles once', send.id);
    send.outcome = outcome;
  }

  /** Makes a call that must wait for all earlier sends. */
  async awaitedBy(call: () => Promise<void>): Promise<void> {
    const program = this.#program;
    // A call from a serializer comes before the producer has taken the record.
    const earlier = program.depth > 0 ? [] : this.all.filter(({ sequence }) => /^(calls|scheduled)/.test(sequence));
    await call();
    program.sim.at(0, () => {
      const open = earlier.find(({ outcome }) => outcome === undefined);
      program.check(open === undefined, 'flush and close wait for earlier sends', open?.id);
    });
  }

  async verify(): Promise<void> {
    const program = this.#program;
    const stored = new Set<Send>();
    const latest = new Map<string, number>();
    // A handler that has outlasted `close` may still send while the topics are read.
    const sends = [...this.all];
    for (const record of [...(await program.stage.read('out')), ...(await program.stage.read('other'))]) {
      const send = this.find(record.value);
      program.check(send !== undefined && matches(record, send), 'a record has the content of its call', record, send);
      if (send === undefined) continue;
      const [lane, index] = [`${record.topic} ${record.partition} ${send.sequence}`, this.all.indexOf(send)];
      program.check(send.repeats || !stored.has(send), 'a record is stored once', send);
      program.check(index >= (latest.get(lane) ?? 0), 'records are stored in the order of the calls', send);
      program.check(send.outcome !== 'definite' && send.fate.is !== 'discarded', 'a failed record is absent', send);
      program.check(record.timestamp >= (send.notBeforeMs ?? 0), 'a scheduled record is not early', record, send);
      latest.set(lane, index);
      stored.add(send);
    }
    for (const send of sends) {
      const isPromised = send.outcome === 'acknowledged' && send.fate.is === 'kept';
      program.check(send.outcome !== undefined, 'every call settles', send);
      program.check(!isPromised || stored.has(send), 'a successful send is stored', send);
    }
  }
}

function matches(record: ConsumerRecord, send: Send): boolean {
  const { partition = record.partition, offset = record.offset } = send.position ?? {};
  const headers = record.headers.filter(([name]) => !name.startsWith('schedule.')).join();
  return (
    isDeepStrictEqual([record.topic, record.partition, record.offset], [send.topic, partition, offset]) &&
    (record.key?.toString() ?? null) === send.key &&
    headers === (send.hasHeader ? `id,${send.id}` : '') &&
    record.partition === (send.partition ?? record.partition) &&
    record.timestamp === (send.timestamp ?? record.timestamp)
  );
}
