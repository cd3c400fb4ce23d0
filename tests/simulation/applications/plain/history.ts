import type { Program } from '../program.ts';
import { groupId, partitionsOf } from '../stage.ts';
import type { Ledger } from './ledger.ts';

export const partitionsMax = 4;
export const events = [
  'a new group finds a backlog',
  'the topic is created late',
  'the topic grows',
  'the group falls behind a deletion',
  'a transaction is aborted',
] as const;

/** What happens to the topic `in` before, during and between two lives of an application. */
export class History {
  readonly #program: Program;
  readonly #ledger: Ledger;
  readonly #reader: 'consumer' | 'worker' | 'Streams';
  #partitions = [0, 1];
  #isLate = false;

  constructor(program: Program, ledger: Ledger, reader: 'consumer' | 'worker' | 'Streams') {
    this.#program = program;
    this.#ledger = ledger;
    this.#reader = reader;
  }

  /** `hotCount` further records wait in partition 0. */
  async beforeStart(hotCount = 0): Promise<void> {
    const { stage } = this.#program;
    // Streams refuses a missing topic.
    this.#isLate = this.#reader !== 'Streams' && hotCount === 0 && this.#has('the topic is created late', 0.15);
    await stage.committed();
    if (this.#isLate) return;
    await stage.createTopics('in');
    if (!this.#has('a new group finds a backlog', this.#reader === 'consumer' ? 0.25 : 1)) {
      await using former = stage.observer.consumer({ groupId });
      await former.commitSync(partitionsOf('in').map((partition) => ({ ...partition, offset: 0n })));
    }
    if (hotCount > 0) await this.#ledger.write(hotCount, [0]);
    else await this.#write();
  }

  async whileRunning(mayGrow: boolean): Promise<void> {
    const program = this.#program;
    await program.sleep(100 + program.moment() / 2);
    if (this.#isLate) await program.stage.createTopics('in');
    else if (mayGrow && this.#partitions.length === 2 && this.#has('the topic grows', 0.2)) {
      await program.stage.admin.createPartitions([{ topic: 'in', count: partitionsMax }]);
      this.#partitions = [...Array(partitionsMax).keys()];
    }
    this.#isLate = false;
    await this.#write();
  }

  async whileStopped(): Promise<void> {
    const { stage } = this.#program;
    const ledger = this.#ledger;
    ledger.checkCommit(await stage.committed(partitionsMax));
    if (!this.#has('the group falls behind a deletion', 0.3)) return;
    await ledger.write(12, [0]);
    const deleted = ledger.uncommitted.filter(({ partition }) => partition === 0).slice(0, 3);
    for (const entry of deleted) entry.fate = 'deleted';
    await stage.admin.deleteRecords([
      { topic: 'in', partition: 0, beforeOffset: BigInt((deleted.at(-1)?.offset ?? 0) + 1) },
    ]);
  }

  async #write(): Promise<void> {
    if (this.#has('a transaction is aborted', 0.2)) await this.#ledger.write(4, this.#partitions, 'aborted');
    await this.#ledger.write(this.#program.pick([8, 20]), this.#partitions);
  }

  #has(event: (typeof events)[number], probability: number): boolean {
    return this.#program.chance(probability) && this.#program.choose(event);
  }
}
