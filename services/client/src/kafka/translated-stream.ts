import { RpcError, type RpcStream, type StreamEvents } from '@naru/rpc';
import { KafkaError } from '../errors.ts';
import type { ConnectionPool } from './connection-pool.ts';
import type { Throttle } from './throttles.ts';

/** A stream of the SDK that is implemented with individual requests. The stream fails when its connections fail. */
export abstract class TranslatedStream<Request, Response> implements RpcStream<Request, Response> {
  readonly pendingBytes = 0;
  receivedBytes = 0;
  protected readonly pool: ConnectionPool;
  /** Undefined when the stream has closed. */
  protected events: StreamEvents<Response> | undefined;

  constructor(pool: ConnectionPool) {
    this.pool = pool;
    void pool.ended.then((reason) => this.close(reason));
  }

  /** The throttle that currently delays the requests of this stream. */
  abstract get throttle(): Throttle | undefined;

  abstract send(request: Request): boolean;

  handle(events: StreamEvents<Response>): void {
    this.events = events;
  }

  end(): void {
    this.close(undefined);
  }

  fail(cause: unknown = new RpcError('cancelled', 'cancelled by the caller')): void {
    // Other requests may be in flight, so the outcome is unknown regardless of the cause.
    const reason = cause instanceof KafkaError ? cause.message : String(cause);
    this.pool.close();
    this.close(cause instanceof RpcError ? cause : new RpcError('unavailable', reason, { cause }));
  }

  pause(): never {
    throw new RpcError('unimplemented', 'responses are sent only on request, so this stream is never paused');
  }

  resume(): never {
    return this.pause();
  }

  protected close(error: RpcError | undefined): void {
    const { events } = this;
    this.events = undefined;
    queueMicrotask(() => events?.onClose(error));
  }
}
