import { type CallContext, type Codec, encodeInSteps, RpcError, type StreamContext } from '@naru/rpc';
import type { ResponseReader, ResponseShare } from '../../requests/limits/response-memory.ts';
import { type ClientLimits, isHeartbeat, isJoin } from '../limits/client-limits.ts';

const readers = new WeakMap<object, ResponseReader>();

/** All streams and calls of a gRPC connection are counted together. */
export function shareOf(limits: ClientLimits, { connection, remote }: StreamContext): ResponseShare {
  let reader = readers.get(connection);
  if (reader === undefined) {
    reader = {
      unreadBytes: () => connection.pendingBytes(),
      close: (reason) => {
        limits.onClosed(remote.host, reason);
        connection.destroy();
      },
    };
    readers.set(connection, reader);
  }
  return { memory: limits.responses, reader };
}

/**
 * A client's unary call. It is handled and encoded when the event loop has time and the client is reading its
 * responses.
 */
export class LimitedCall {
  readonly #limits: ClientLimits;
  readonly #api: string;
  readonly #context: CallContext;
  readonly #reader: ResponseReader;
  #isJoin = false;

  constructor(limits: ClientLimits, api: string, context: CallContext) {
    this.#limits = limits;
    this.#api = api;
    this.#context = context;
    this.#reader = shareOf(limits, context).reader;
  }

  /** Throws `RpcError` if the request exceeds the limits. */
  check(request: object): void {
    this.#isJoin = isJoin(this.#api, request);
    const problem = this.#limits.scheduler.measure(() => this.#limits.check(this.#api, request, 'refuse'));
    if (problem !== undefined) throw new RpcError('invalid-argument', problem);
  }

  handle<Response>(handler: () => Response | Promise<Response>): Response | Promise<Response> {
    const { scheduler } = this.#limits;
    if (!this.#mustWait) return scheduler.measure(handler);
    return this.#whenDue('later', () => scheduler.measure(handler));
  }

  /** Resolves with the encoded response, which the transport accepts in place of the response. */
  encode(codec: Codec<object>, response: object): Promise<unknown> {
    const { scheduler, responses } = this.#limits;
    const encode = (): Promise<unknown> =>
      new Promise((resolve, reject) => {
        scheduler.complete(
          encodeInSteps(codec, response),
          (encoded) => {
            responses.add(
              this.#reader,
              encoded.chunks.reduce((sum, chunk) => sum + chunk.length, 0),
            );
            resolve(encoded);
          },
          reject,
        );
      });
    return this.#mustWait ? this.#whenDue('first', encode) : encode();
  }

  get #mustWait(): boolean {
    const { scheduler, responses } = this.#limits;
    return (scheduler.isSpent || responses.isBehind(this.#reader)) && (this.#isJoin || !isHeartbeat(this.#api));
  }

  #whenDue<Result>(place: 'first' | 'later', step: () => Result | Promise<Result>): Promise<Result> {
    const { scheduler, responses } = this.#limits;
    const { signal } = this.#context;
    return new Promise((resolve, reject) => {
      const wait = (): void => scheduler[place](attempt);
      const attempt = (): void => {
        try {
          signal.throwIfAborted();
          if (responses.isBehind(this.#reader)) responses.retry(wait);
          else resolve(step());
        } catch (error) {
          reject(error);
        }
      };
      wait();
    });
  }
}
