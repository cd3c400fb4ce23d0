import type { Runtime, Store, StoreOperation } from '@naru/runtime';

/** The term and vote that a coordinator writes to its store. */
export interface Ballot {
  readonly term: number;
  /** 0 if the coordinator has not voted yet. */
  readonly vote: number;
}

export interface BallotObserver {
  /** Called before the ballot is written to disk. The write waits for the promise. */
  writing(voter: number, ballot: Ballot): Promise<void> | undefined;
  /** Called when the ballot is durable. The response to the candidate is sent in the same event. */
  written(voter: number, ballot: Ballot): void;
}

/** Observes the votes of coordinators in the writes to their stores. */
export class Ballots {
  readonly #last = new Map<number, Ballot>();
  /** There is at most one observer at a time. */
  observer: BallotObserver | undefined;

  guard(voter: number, runtime: Runtime): Runtime {
    const { stores } = runtime;
    return { ...runtime, stores: { open: async (path) => this.#guardStore(voter, await stores.open(path)) } };
  }

  #guardStore(voter: number, store: Store): Store {
    const batch: Store['batch'] = async (operations, options) => {
      const ballot = ballotIn(operations);
      const last = this.#last.get(voter);
      if (ballot === undefined || (ballot.term === last?.term && ballot.vote === last.vote)) {
        return store.batch(operations, options);
      }
      this.#last.set(voter, ballot);
      await this.observer?.writing(voter, ballot);
      await store.batch(operations, options);
      this.observer?.written(voter, ballot);
    };
    return {
      get: (key) => store.get(key),
      batch,
      entries: (range) => store.entries(range),
      close: () => store.close(),
    };
  }
}

/** The value is a checksum of four bytes, then JSON. Decoded here without the production code, as in the checkers. */
function ballotIn(operations: readonly StoreOperation[]): Ballot | undefined {
  const put = operations.find((operation) => operation.kind === 'put' && operation.key === 'state');
  return put?.kind === 'put' ? JSON.parse(Buffer.from(put.value.subarray(4)).toString()) : undefined;
}
