import type { Deadlines } from '@naru/runtime';
import type { Caller } from '../../security/caller.ts';
import type { ResponseShare } from '../limits/response-memory.ts';
import { FetchStreamSession, type FetchStreamSessionOptions } from './fetch-stream-session.ts';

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

  get deadlines(): Deadlines {
    return this.#options.deadlines;
  }

  open(caller: Caller, send: FetchStreamSessionOptions['send'], share?: ResponseShare): FetchStreamSession {
    return new FetchStreamSession({ ...this.#options, caller, send, share });
  }
}
