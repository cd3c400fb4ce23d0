import type { Headers } from '../http2/protocol.ts';
import type { Http2Stream } from '../http2/stream.ts';
import type { StreamConnection } from '../socket/socket-channel.ts';
import { RpcError, type StatusCode } from '../status.ts';
import { MessageStream, type StreamCodecs } from '../stream/message-stream.ts';
import { MessageUnframer, messagePrefix } from './message-framing.ts';

export interface WireStreamOptions<Out, In> {
  readonly codecs: StreamCodecs<Out, In>;
  readonly connection: StreamConnection;
  /** Called when the HTTP/2 stream has closed, and no longer counts against the limit of the connection. */
  readonly onHttpClose: () => void;
}

/** A gRPC stream on an HTTP/2 stream. */
export abstract class WireStream<Out, In> extends MessageStream<Out, In> {
  receivedBytes = 0;
  protected readonly http: Http2Stream;
  protected readonly connection: StreamConnection;
  readonly #unframer: MessageUnframer;

  constructor(
    http: Http2Stream,
    { codecs, connection, onHttpClose }: WireStreamOptions<Out, In>,
    whenCompressed: StatusCode,
    onHandlerError: (error: unknown) => void,
  ) {
    const { messageBytesMax } = connection.limits;
    super(codecs, { messageBytesMax, onHandlerError });
    this.http = http;
    this.connection = connection;
    this.#unframer = new MessageUnframer(messageBytesMax, whenCompressed, (bytes) => this.receivedMessage(bytes));
    http.handler = {
      onHeaders: (headers) => this.onHttpHeaders(headers),
      onData: (bytes) => this.#received(bytes),
      onEnd: () => this.onHttpEnd(this.#unframer.idle),
      onSent: () => this.onHttpSent(),
      onClose: (resetCode) => {
        onHttpClose();
        this.onHttpClose(resetCode);
      },
    };
  }

  protected abstract onHttpHeaders(headers: Headers): void;
  /** The other side has ended its messages. `complete` is false if the last message is truncated. */
  protected abstract onHttpEnd(complete: boolean): void;
  /** The HTTP/2 stream has closed, for any reason. */
  protected abstract onHttpClose(resetCode: number | undefined): void;

  protected onHttpSent(): void {
    this.drained();
  }

  get pendingBytes(): number {
    return this.http.pendingBytes;
  }

  protected transmitMessage(chunks: readonly Uint8Array[], length: number): void {
    this.http.write(messagePrefix(length));
    for (const chunk of chunks) this.http.write(chunk);
  }

  protected pauseSource(): void {
    this.http.pause();
  }

  protected resumeSource(): void {
    this.http.resume();
  }

  #received(bytes: Uint8Array): void {
    if (this.closed) return;
    this.receivedBytes += bytes.length;
    try {
      this.#unframer.push(bytes, this.lendsMessages);
      const { incomplete } = this.#unframer;
      const refusal = incomplete && this.connection.limits.refuseMessage?.(bytes.length, incomplete);
      if (refusal !== undefined) throw new RpcError('unavailable', refusal);
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      this.#unframer.discard();
      this.fail(error);
    }
  }

  protected truncated(): RpcError {
    return new RpcError('invalid-argument', 'the stream ended inside a message');
  }
}
