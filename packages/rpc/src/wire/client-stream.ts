import { type ClientHttp2Stream, constants, type IncomingHttpHeaders, type IncomingHttpStatusHeader } from 'node:http2';
import { lostConnection, type StreamConnection } from '../socket/socket-channel.ts';
import { statusOf, statusOfHttp, statusOfReset } from '../socket/status-headers.ts';
import { RpcError } from '../status.ts';
import type { StreamCodecs } from '../stream/message-stream.ts';
import { resetQuietly, WireStream } from './wire-stream.ts';

/**
 * The client side of a stream. The status arrives in the trailers, or in the headers if the response has no messages.
 */
export class ClientWireStream<Out, In> extends WireStream<Out, In> {
  #statusHeaders: IncomingHttpHeaders | undefined;
  #httpFailure: RpcError | undefined;
  #ended: { readonly complete: boolean } | undefined;

  constructor(http: ClientHttp2Stream, codecs: StreamCodecs<Out, In>, connection: StreamConnection) {
    super(http, codecs, connection, 'internal', (error) => {
      throw error;
    });
    http.on('response', (headers) => this.#onHeaders(headers));
    http.on('trailers', (headers) => {
      this.#statusHeaders = headers;
      this.#closeIfComplete();
    });
  }

  protected beforeWrite(): void {}

  protected transmitFailure(_error: RpcError): void {
    this.dropPending();
    resetQuietly(this.http);
  }

  #onHeaders(headers: IncomingHttpHeaders & IncomingHttpStatusHeader): void {
    if (headers['grpc-status'] !== undefined) {
      this.#statusHeaders = headers;
      return;
    }
    const isGrpc = headers['content-type']?.startsWith('application/grpc') === true;
    if (headers[':status'] === 200 && isGrpc) return;
    this.#httpFailure = statusOfHttp(headers);
    this.fail(this.#httpFailure);
  }

  protected onHttpEnd(complete: boolean): void {
    this.#ended = { complete };
    this.#closeIfComplete();
  }

  /** The stream ends when both the last byte and the status have arrived, in either order. */
  #closeIfComplete(): void {
    if (this.#ended === undefined || this.#statusHeaders === undefined) return;
    const error = statusOf(this.#statusHeaders);
    if (error !== undefined) this.receivedClose(error);
    else if (!this.#ended.complete) this.receivedClose(this.truncated());
    else {
      this.receivedEnd();
      this.receivedClose(undefined);
    }
    this.#endRequest();
  }

  /**
   * Unsent messages are dropped: the server no longer reads them. Ends the stream rather than resetting it where
   * possible, because servers limit the rate of resets.
   */
  #endRequest(): void {
    this.dropPending();
    if (this.writing) resetQuietly(this.http, constants.NGHTTP2_NO_ERROR);
    else if (!this.http.writableEnded) this.http.end();
  }

  protected onHttpClose(): void {
    if (this.#ended !== undefined && this.#statusHeaders !== undefined) return;
    if (this.connection.isGone()) this.receivedFailure(lostConnection());
    else if (this.http.rstCode !== constants.NGHTTP2_NO_ERROR)
      this.receivedFailure(statusOfReset(this.http.rstCode ?? 0));
    else this.receivedFailure(new RpcError('unknown', 'the stream ended without a status'));
  }
}
