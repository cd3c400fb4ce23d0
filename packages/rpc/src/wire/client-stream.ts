import { type Headers, resetCodes } from '../http2/protocol.ts';
import type { Http2Stream } from '../http2/stream.ts';
import { lostConnection } from '../socket/socket-channel.ts';
import { statusOf, statusOfHttp, statusOfReset } from '../socket/status-headers.ts';
import { RpcError } from '../status.ts';
import { WireStream, type WireStreamOptions } from './wire-stream.ts';

/**
 * The client side of a stream. The status arrives in the trailers, or in the headers if the response has no messages.
 */
export class ClientWireStream<Out, In> extends WireStream<Out, In> {
  #hasResponse = false;
  #statusHeaders: Headers | undefined;
  #isComplete = false;

  constructor(http: Http2Stream, options: WireStreamOptions<Out, In>) {
    super(http, options, 'internal', (error) => {
      throw error;
    });
  }

  protected transmitEnd(): void {
    this.http.end();
  }

  protected transmitFailure(_error: RpcError): void {
    this.http.reset(resetCodes.cancel);
  }

  protected onHttpHeaders(headers: Headers): void {
    const isInformational = headers[':status']?.startsWith('1') === true;
    if (isInformational) return;
    const isGrpc = headers[':status'] === '200' && headers['content-type']?.startsWith('application/grpc') === true;
    if (this.#hasResponse || headers['grpc-status'] !== undefined) this.#statusHeaders = headers;
    else if (!isGrpc) this.fail(statusOfHttp(headers));
    this.#hasResponse = true;
  }

  protected onHttpEnd(complete: boolean): void {
    this.#isComplete = true;
    const error = this.#statusHeaders === undefined ? missingStatus() : statusOf(this.#statusHeaders);
    if (error !== undefined) this.receivedClose(error);
    else if (!complete) this.receivedClose(this.truncated());
    else {
      this.receivedEnd();
      this.receivedClose(undefined);
    }
    // The server no longer reads. An end is better than a reset, because servers limit the rate of resets.
    if (this.http.pendingBytes > 0) this.http.reset(resetCodes.noError);
    else this.http.end();
  }

  protected onHttpClose(resetCode: number | undefined): void {
    if (this.#isComplete) return;
    if (resetCode === undefined) this.receivedFailure(lostConnection());
    else this.receivedFailure(resetCode === resetCodes.noError ? missingStatus() : statusOfReset(resetCode));
  }
}

function missingStatus(): RpcError {
  return new RpcError('unknown', 'the stream ended without a status');
}
