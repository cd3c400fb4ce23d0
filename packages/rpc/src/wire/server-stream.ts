import { constants, type ServerHttp2Stream } from 'node:http2';
import type { Timer, Timers } from '@naru/runtime';
import { lostConnection, type StreamConnection } from '../socket/socket-channel.ts';
import { statusHeaders } from '../socket/status-headers.ts';
import { RpcError } from '../status.ts';
import type { StreamCodecs } from '../stream/message-stream.ts';
import { resetQuietly, WireStream } from './wire-stream.ts';

export const grpcContentType = 'application/grpc+proto';

/**
 * Time for a client to finish a stream after its status was sent. The server must not reset the stream earlier: in
 * nghttp2 a reset overtakes trailers that are still queued for the socket, and the status would be lost.
 */
const statusLingerMs = 2_000;

/** The server side of a stream: headers, messages, and the status in the trailers. */
export class ServerWireStream extends WireStream<unknown, unknown> {
  readonly #http: ServerHttp2Stream;
  #status: RpcError | undefined;
  #linger: Timer | undefined;
  #trailersSent = false;

  constructor(
    http: ServerHttp2Stream,
    codecs: StreamCodecs<unknown, unknown>,
    connection: StreamConnection,
    onHandlerError: (error: unknown) => void,
  ) {
    super(http, codecs, connection, 'unimplemented', onHandlerError);
    this.#http = http;
    http.on('wantTrailers', () => this.#sendTrailers());
  }

  /** Sends the headers, which show the client that the stream was accepted. */
  open(): void {
    this.beforeWrite();
  }

  protected beforeWrite(): void {
    if (this.#http.headersSent || this.#http.destroyed || this.#http.closed) return;
    this.#http.respond({ ':status': 200, 'content-type': grpcContentType }, { waitForTrailers: true });
  }

  protected transmitFailure(error: RpcError): void {
    this.#status = error;
    this.dropPending();
    const http = this.#http;
    if (http.destroyed || http.closed) return;
    if (!http.headersSent) {
      respondStatus(http, error, this.connection.timers);
      return;
    }
    // The status follows the bytes already passed to HTTP/2. Further messages of the client are dropped.
    http.resume();
    if (!http.writableEnded) http.end();
    this.#armLinger();
  }

  protected onHttpEnd(complete: boolean): void {
    if (complete) this.receivedEnd();
    else this.fail(this.truncated());
  }

  protected onHttpClose(): void {
    this.#linger?.cancel();
    if (this.connection.isGone()) this.receivedFailure(lostConnection());
    else if (this.ended && this.#trailersSent) this.finished();
    else this.receivedFailure(new RpcError('cancelled', 'the caller cancelled'));
  }

  #sendTrailers(): void {
    this.#http.sendTrailers(statusHeaders(this.#status));
    this.#trailersSent = true;
    this.#http.resume();
    this.#armLinger();
  }

  #armLinger(): void {
    this.#linger ??= this.connection.timers.after(statusLingerMs, () => stopRequest(this.#http));
  }
}

/** Sends a response that consists only of a status ("Trailers-Only"). */
export function respondStatus(http: ServerHttp2Stream, error: RpcError, timers: Timers): void {
  if (http.destroyed || http.closed || http.headersSent) return;
  const headers = { ':status': 200, 'content-type': grpcContentType, ...statusHeaders(error) };
  // Notifies a client that compressed its request to send the next request uncompressed.
  const accepted = error.code === 'unimplemented' ? { 'grpc-accept-encoding': 'identity' } : {};
  http.respond({ ...headers, ...accepted }, { endStream: true });
  http.resume();
  const linger = timers.after(statusLingerMs, () => stopRequest(http));
  http.once('close', () => linger.cancel());
}

/**
 * Ends the stream of a client that keeps sending after its status. NO_ERROR means that the response is complete ("Early
 * Server Closure", doc/PROTOCOL-HTTP2.md).
 */
function stopRequest(http: ServerHttp2Stream): void {
  resetQuietly(http, constants.NGHTTP2_NO_ERROR);
}
