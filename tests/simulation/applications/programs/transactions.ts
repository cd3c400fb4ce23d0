import type { KafkaError, Producer, Transaction } from '@naru/client';
import { type Body, careless } from '../callbacks.ts';
import { expectToSettle, watched } from '../calls.ts';
import type { Fate, Send } from '../model/sends.ts';
import { ignore, type Program } from '../program.ts';
import { groupId } from '../stage.ts';
import { startClient } from './lifecycle.ts';
import { produce } from './producers.ts';
import { Writer } from './writer.ts';

type Open = Pick<Transaction, 'send' | 'sendMany' | 'sendOffsets' | 'commit' | 'abort'>;

export const transactional = { transactionalId: 'app', transactionTimeoutMs: 5_000 } as const;

export async function transactionProgram(program: Program): Promise<void> {
  await program.stage.createTopics('in', 'out', 'other');
  const client = startClient(program);
  const writer = new Writer(program, client, transactional);
  const transactions = new Transactions(program, writer);
  if (program.chance(0.5)) void writer.producer.initTransactions();
  const begin = async (): Promise<Open> => watched(program, 'Transaction', await writer.producer.transaction());
  let last = Promise.resolve();
  const step = program.pick([
    () => (program.chance(0.5) ? transactions.withFunction() : transactions.withObject(begin)),
    // Java's methods do not name their transaction, so they cannot overlap.
    () => (last = last.then(() => transactions.withObject(() => beginAsInJava(writer.producer)))),
  ]);
  await produce(program, client, writer, () => {
    const ended = step();
    expectToSettle(program, 'the transaction', ended);
    return ended;
  });
  await endTransactions(program);
  await writer.sends.verify();
  await transactions.verifyOffsets();
}

/** Fences the application's producer, which ends its last transaction. */
export function endTransactions(program: Program): Promise<void> {
  return program.stage.observer.producer(transactional).initTransactions();
}

async function beginAsInJava(producer: Producer): Promise<Open> {
  await producer.beginTransaction();
  return {
    send: producer.send,
    sendMany: producer.sendMany,
    sendOffsets: producer.sendOffsetsToTransaction,
    commit: producer.commitTransaction,
    abort: producer.abortTransaction,
  };
}

class Transactions {
  readonly #program: Program;
  readonly #writer: Writer;
  readonly #work: Body;
  /** The fate of the offset 100 × index. */
  readonly #offsets: Fate[] = [{ is: 'kept' }];

  constructor(program: Program, writer: Writer) {
    this.#program = program;
    this.#writer = writer;
    this.#work = careless(program, 'transaction function', { isAwaited: true, carelessness: 0.6 });
  }

  async withFunction(): Promise<void> {
    const fate: Fate = { is: 'discarded', isShared: true };
    const ended = this.#writer.producer.transaction(async (given) => {
      const transaction = watched(this.#program, 'Transaction', given);
      if (transaction.isActive() && transaction.timeoutMs > 0) await this.#fill(transaction, fate);
      fate.is = 'unknown';
    });
    await this.#commit(fate, ended).catch(ignore);
  }

  async withObject(begin: () => Promise<Open>): Promise<void> {
    const fate: Fate = { is: 'discarded', isShared: true };
    const transaction = await begin().catch(ignore);
    if (!transaction) return;
    try {
      await this.#fill(transaction, fate);
      if (this.#program.chance(0.25)) throw new Error('the application aborts');
      fate.is = 'unknown';
      await this.#commit(fate, transaction.commit());
    } catch {
      await transaction.abort().catch(ignore);
    }
    // With Java's methods, the rest of an iterator would join the next transaction.
    const hasSettled = (): boolean => this.#writer.sends.all.every((send) => send.fate !== fate || send.outcome);
    await this.#program.until(hasSettled);
  }

  async #fill(transaction: Open, fate: Fate): Promise<void> {
    const program = this.#program;
    for (let count = program.pick([1, 2]); count > 0; count--) {
      const written = this.#writer.write(transaction, { fate });
      if (program.chance(0.3)) await written;
    }
    if (program.chance(0.5)) {
      const offset = 100n * BigInt(this.#offsets.push(fate) - 1);
      const group = { groupId, memberId: '', generation: -1, groupInstanceId: '', life: 0 };
      void transaction.sendOffsets([{ topic: 'in', partition: 0, offset, metadata: '', leaderEpoch: 0 }], group);
    }
    await this.#work([], undefined);
  }

  async #commit(fate: Fate, committed: Promise<void>): Promise<void> {
    const program = this.#program;
    const sends = (): Send[] => this.#writer.sends.all.filter((send) => send.fate === fate);
    await committed.catch((error?: KafkaError) => {
      const hasReason = sends().some(({ mayFail }) => mayFail) || program.isDisturbed || program.isClosing;
      program.check(hasReason || fate.is === 'discarded', 'a commit fails only for a reason', error);
      if (error?.name === 'TransactionAbortableError') fate.is = 'discarded';
      throw error;
    });
    fate.is = 'kept';
    await program.sleep(0);
    for (const send of sends().filter(({ sequence }) => sequence === 'calls'))
      program.check(send.outcome !== undefined && send.outcome !== 'definite', 'a commit is complete', send);
  }

  async verifyOffsets(): Promise<void> {
    if (this.#offsets.length === 1) return;
    const [offset = 0] = await this.#program.stage.committed();
    const fate = this.#offsets[offset / 100]?.is ?? 'discarded';
    const isLatest = offset / 100 >= this.#offsets.findLastIndex(({ is }) => is === 'kept');
    this.#program.check(fate !== 'discarded' && isLatest, 'offsets share the fate of their transaction', offset);
  }
}
