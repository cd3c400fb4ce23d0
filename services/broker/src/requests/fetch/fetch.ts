import type { Deadlines } from '@naru/runtime';
import type { MemoryBudget } from '../../memory/budget.ts';
import { Holding } from '../../memory/holding.ts';
import type { Caller } from '../../security/caller.ts';
import type { ResponseShare } from '../limits/response-memory.ts';
import { FetchStreamSession, type FetchStreamSessionOptions } from './fetch-stream-session.ts';

type Options = Omit<FetchStreamSessionOptions, 'caller' | 'send' | 'memory'> & { readonly budget: MemoryBudget };

/**
 * Fetch: returns complete batches from the requested offset up to the high watermark (C9). `FetchStreamSession`
 * determines the contents and the timing of a response.
 *
 * - The first batch is returned even if it exceeds all limits (KIP-74).
 * - With read_committed, batches are returned up to the last stable offset, together with the aborted transactions
 *   among them.
 */
export class FetchHandler {
  readonly #options: Options;

  constructor(options: Options) {
    this.#options = options;
  }

  get deadlines(): Deadlines {
    return this.#options.deadlines;
  }

  open(caller: Caller, send: FetchStreamSessionOptions['send'], share?: ResponseShare): FetchStreamSession {
    return new FetchStreamSession({ ...this.#options, caller, send, share, memory: this.memoryFor(caller) });
  }

  memoryFor(caller: Caller): Holding {
    return new Holding(this.#options.budget, 'fetch-sessions', caller, '');
  }
}
