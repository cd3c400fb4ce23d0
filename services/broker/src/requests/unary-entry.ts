import type { UnaryMethod } from '@naru/rpc';
import type { Caller } from '../security/caller.ts';
import type { Awaitable } from './authorization/acl-rule.ts';

/** A unary request. */
export interface UnaryEntry {
  readonly method: UnaryMethod<unknown, unknown>;
  readonly handle: (request: unknown, caller: Caller) => unknown;
  /**
   * Memory that the request occupies until it completes, in addition to the message. It is counted against
   * `queued.max.request.bytes` before the handler starts.
   */
  readonly cost: number;
}

export function entry<Request, Response>(
  method: UnaryMethod<Request, Response>,
  handle: (request: Request, caller: Caller) => Awaitable<Response>,
  cost: number,
): UnaryEntry {
  return { method, handle, cost } as unknown as UnaryEntry;
}
