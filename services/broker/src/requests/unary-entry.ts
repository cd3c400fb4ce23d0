import type { UnaryMethod } from '@naru/rpc';
import type { Caller } from '../security/caller.ts';
import type { ClientCall } from './authorization/authorized-call.ts';
import type { Needs } from './authorization/required-acls.ts';

/** A unary request. */
export interface UnaryEntry {
  readonly method: UnaryMethod<unknown, unknown>;
  readonly handle: (request: unknown, caller: Caller) => unknown;
  readonly needs: Needs;
  /**
   * Memory that the request occupies until it completes, in addition to the message. It is counted against
   * `queued.max.request.bytes` before the handler starts.
   */
  readonly cost: number;
}

export function entry<Request, Response>(
  method: UnaryMethod<Request, Response>,
  handle: ClientCall<Request, Response>,
  cost: number,
): UnaryEntry {
  return { method, handle, needs: handle.needs, cost } as unknown as UnaryEntry;
}
