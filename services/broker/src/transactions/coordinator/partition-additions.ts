import type { TurnEnd } from '@naru/runtime';
import type { AddPartitions } from '../core/add-partitions.ts';
import type { Refused } from '../core/decision.ts';
import type { TransactionTopic } from '../core/transaction.ts';

interface Addition {
  readonly topics: TransactionTopic[];
  readonly answer: Promise<true | Refused>;
}

/**
 * Adds `topics()` to the transaction. Calls `decided` when the record has been built, after which further topics need a
 * new record.
 */
type Add = (topics: () => readonly TransactionTopic[], decided: () => void) => Promise<true | Refused>;

/**
 * Merges the partitions that leaders register for a producer into one record. Each record lists all partitions of the
 * transaction, and the next record can be written only after the previous record is replicated.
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
