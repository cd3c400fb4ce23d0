import type { broker } from '@naru/rpc';
import type { Caller } from '../../security/caller.ts';
import type { ResponseShare } from '../limits/response-memory.ts';
import { FetchStreamSession, type FetchStreamSessionOptions } from './fetch-stream-session.ts';

/** A fetch in Kafka's protocol. The fetch session (KIP-227) has already determined the partitions. */
export type SingleFetch = Omit<broker.FetchRequest, 'wantData' | 'forgotten'>;

/**
 * Fetch: returns complete batches from the requested offset up to the high watermark (C9). `FetchStreamSession`
 * determines the contents and the timing of a response.
 *
 * - The first batch is returned even if it exceeds all limits (KIP-74).
 * - With read_committed, batches are returned up to the last stable offset, together with the aborted transactions
 *   among them.
 */
export class FetchHandler {
  readonly #options: Omit<FetchStreamSessionOptions, 'caller' | 'send'>;

  constructor(options: Omit<FetchStreamSessionOptions, 'caller' | 'send'>) {
    this.#options = options;
  }

  open(caller: Caller, send: FetchStreamSessionOptions['send'], share?: ResponseShare): FetchStreamSession {
    return new FetchStreamSession({ ...this.#options, caller, send, share });
  }

  /** Calls `done` once, with a response for every partition in any order. The returned function cancels the request. */
  handle(
    request: SingleFetch,
    caller: Caller,
    done: (results: broker.PartitionFetched[]) => void,
    share?: ResponseShare,
  ): () => void {
    const session = this.open(
      caller,
      (results) => {
        session.close();
        done(results);
      },
      share,
    );
    session.handle({ ...request, wantData: true, forgotten: [] });
    return () => session.close();
  }
}
