import type { groups } from '@naru/rpc';
import type { Timers } from '@naru/runtime';
import { TransactionEpochs } from './transaction-epochs.ts';

/** The state that the translation keeps for one producer, consumer or admin across its connections. */
export class ClientState {
  /** Names of the topics that a coordinator has assigned by id. */
  assignedTopics: ReadonlyMap<string, string> = new Map();
  /** The controller in the last metadata. */
  controllerId = -1;
  /** The number of calls to the controller that are in flight. */
  openChangesCount = 0;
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
