import type { groups } from '@naru/rpc';
import type { Timers } from '@naru/runtime';
import { TransactionEpochs } from './transaction-epochs.ts';

/** The state that the translation keeps for one producer, consumer or admin across its connections. */
export class ClientState {
  /** Names of the topics that a coordinator has assigned by id. */
  assignedTopics: ReadonlyMap<string, string> = new Map();
  /** The last status of a streams group, and whether the last heartbeat has failed. */
  readonly streamsMember: { status: groups.StreamsStatus[]; isResponseMissing: boolean } = {
    status: [],
    isResponseMissing: false,
  };
  readonly timers: Timers;
  readonly #transactions = new Map<string, TransactionEpochs>();

  constructor(timers: Timers) {
    this.timers = timers;
  }

  transactionsOf(transactionalId: string): TransactionEpochs {
    const epochs = this.#transactions.get(transactionalId) ?? new TransactionEpochs(transactionalId, this.timers);
    this.#transactions.set(transactionalId, epochs);
    return epochs;
  }

  close(): void {
    for (const { registry } of this.#transactions.values()) registry?.close();
  }
}
