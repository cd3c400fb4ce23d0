import type { Timer, Timers } from '@naru/runtime';
import { resetCodes } from '../http2/protocol.ts';
import type { Http2Stream } from '../http2/stream.ts';
import { lostConnection } from '../socket/socket-channel.ts';
import { statusHeaders } from '../socket/status-headers.ts';
import { RpcError } from '../status.ts';
import { WireStream, type WireStreamOptions } from './wire-stream.ts';

export const grpcContentType = 'application/grpc+proto';

const responseHeaders = { ':status': '200', 'content-type': grpcContentType };

/**
 * Time for a client to finish a stream after its status was sent. Some clients discard unread messages when a stream is
 * reset.
 */
const statusLingerMs = 2_000;

/** The server side of a stream: headers, messages, and the status in the trailers. */
export class ServerWireStream extends WireStream<unknown, unknown> {
  #hasSentHeaders = false;
  #linger: Timer | undefined;

  constructor(
    http: Http2Stream,
    options: WireStreamOptions<unknown, unknown>,
    onHandlerError: (error: unknown) => void,
  ) {
    super(http, options, 'unimplemented', onHandlerError);
  }

  /** Sends the headers, which show the client that the stream was accepted. */
  open(): void {
    if (!this.#hasSentHeaders) this.http.sendHeaders(responseHeaders);
    this.#hasSentHeaders = true;
  }

  protected override transmitMessage(chunks: readonly Uint8Array[], length: number): void {
    this.open();
    super.transmitMessage(chunks, length);
  }

  protected transmitEnd(): void {
    this.open();
    this.http.end(statusHeaders(undefined));
  }

  protected transmitFailure(error: RpcError): void {
    // The status must not wait for a client that does not read.
    if (!this.http.fitsWindow) this.http.dropPending();
    this.http.end(this.#hasSentHeaders ? statusHeaders(error) : statusOnly(error));
    this.#awaitClient();
  }

  /** The trailers of a request have no meaning in gRPC. */
  protected onHttpHeaders(): void {}

  protected onHttpEnd(complete: boolean): void {
    if (complete) this.receivedEnd();
    else this.fail(this.truncated());
  }

  protected override onHttpSent(): void {
    super.onHttpSent();
    if (this.http.hasSentEnd) this.#awaitClient();
  }

  protected onHttpClose(): void {
    this.#linger?.cancel();
    if (this.connection.isGone()) this.receivedFailure(lostConnection());
    else if (this.ended && this.http.hasSentEnd) this.finished();
    else this.receivedFailure(new RpcError('cancelled', 'the caller cancelled'));
  }

  #awaitClient(): void {
    if (!this.http.isClosed) this.#linger ??= lingerAfterStatus(this.http, this.connection.timers);
  }
}

/** The headers of a response that consists only of a status ("Trailers-Only"). */
export function statusOnly(error: RpcError): Record<string, string> {
  // Notifies a client that compressed its request to send the next request uncompressed.
  const accepted = error.code === 'unimplemented' ? { 'grpc-accept-encoding': 'identity' } : {};
  return { ...responseHeaders, ...statusHeaders(error), ...accepted };
}

/** Responds to a request that is not served. Its messages are dropped. */
export function refuseRequest(http: Http2Stream, headers: Record<string, string>, timers: Timers): void {
  const linger = lingerAfterStatus(http, timers);
  const ignore = (): void => {};
  http.handler = { onHeaders: ignore, onData: ignore, onEnd: ignore, onSent: ignore, onClose: () => linger.cancel() };
  http.end(headers);
}

/**
 * Ends the stream of a client that keeps sending after its status. NO_ERROR means that the response is complete ("Early
 * Server Closure", doc/PROTOCOL-HTTP2.md).
 */
function lingerAfterStatus(http: Http2Stream, timers: Timers): Timer {
  http.resume();
  return timers.after(statusLingerMs, () => http.reset(resetCodes.noError));
}
