import type { TurnEnd } from '@naru/runtime';
import type { AddPartitions } from '../core/add-partitions.ts';
import type { Refused } from '../core/decision.ts';
import type { TransactionTopic } from '../core/transaction.ts';

interface Addition {
  readonly topics: TransactionTopic[];
  readonly answer: Promise<true | Refused>;
}

/** Adds `topics()` to the transaction. It calls `decided` when the record is made: later topics need another one. */
type Add = (topics: () => readonly TransactionTopic[], decided: () => void) => Promise<true | Refused>;

/**
 * Joins the partitions that the leaders register for a producer into one record. Each record has all partitions of the
 * transaction, and the next one can only be written when it is replicated.
 */
export class PartitionAdditions {
  readonly #turnEnd: TurnEnd;
  readonly #waiting = new Map<string, Addition>();

  constructor(turnEnd: TurnEnd) {
    this.#turnEnd = turnEnd;
  }

  add(transactionalId: string, { producer, topics }: AddPartitions, add: Add): Promise<true | Refused> {
    const key = `${producer.id} ${producer.epoch} ${transactionalId}`;
    const waiting = this.#waiting.get(key);
    if (waiting !== undefined) {
      waiting.topics.push(...topics);
      return waiting.answer;
    }
    const all = [...topics];
    const decided = (): void => {
      if (this.#waiting.get(key) === addition) this.#waiting.delete(key);
    };
    const answer = this.#endOfTurn()
      .then(() => add(() => all, decided))
      .finally(decided);
    const addition = { topics: all, answer };
    this.#waiting.set(key, addition);
    return answer;
  }

  #endOfTurn(): Promise<void> {
    return new Promise((resolve) => this.#turnEnd.schedule(resolve));
  }
}
