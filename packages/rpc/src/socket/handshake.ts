import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { type Address, formatAddress, formatMs, NetworkError, type Timer, tlsCauseOf, toTlsError } from '@naru/runtime';
import type { RpcLimits } from '../rpc.ts';
import { RpcError } from '../status.ts';
import type { Time } from '../stream/waiting-calls.ts';
import type { SocketConnection } from './socket-connection.ts';

const closedBeforeHttp2 =
  'the connection closed before the server responded with HTTP/2, possibly because it expects TLS';
const notHttp2 = 'the server does not speak HTTP/2, possibly because it expects TLS';
const closedAfterHandshake =
  'the server closed the connection after the TLS handshake, possibly because it does not accept the client certificate';

/** A connection that has not been read yet, and the settings of its channel. */
export interface Dialed {
  readonly connection: SocketConnection;
  readonly address: Address;
  readonly limits: RpcLimits;
  readonly time: Time;
  /** The value of the `client-id` header. */
  readonly clientId: string | undefined;
}

/** Limits the wait for the server's first HTTP/2 frame, and determines the cause if the frame does not arrive. */
export class Handshake {
  readonly #socket: Socket;
  readonly #address: Address;
  readonly #isTls: boolean;
  readonly #timer: Timer;
  #cause: string | undefined;
  #tlsError: NetworkError | undefined;

  constructor({ connection: { socket }, address, time }: Dialed, timeoutMs: number, leftMs: number) {
    this.#socket = socket;
    this.#address = address;
    this.#isTls = socket instanceof TLSSocket;
    this.#timer = time.timers.after(leftMs, () => {
      this.#cause = `no response within ${formatMs(timeoutMs)}`;
      this.#socket.destroy();
    });
    // After the handshake, this listener only prevents 'error' from terminating the process.
    socket.on('error', (error) => this.record(error));
  }

  /** Records an error of the socket or of the HTTP/2 session. */
  record(error: Error): void {
    // A server can reject the client's certificate after the client has accepted the server's certificate.
    if (this.#isTls && /ALERT/.test(String((error as NodeJS.ErrnoException).code))) {
      this.#tlsError ??= toTlsError(error, 'cannot connect to', this.#address);
    }
    this.#cause ??= this.#isTls ? tlsCauseOf(error) : error.message;
    // The HTTP/2 session does not detect an alert.
    if (this.#tlsError !== undefined) this.#socket.destroy();
  }

  /** The `unavailable` error of a connection that closed during the handshake. */
  failure(): RpcError {
    const isTls = this.#isTls;
    // A server that is stopping sends nothing. A server that does not speak HTTP/2 on this port has sent other bytes.
    const isOther = !isTls && this.#socket.bytesRead > 0;
    const reason = isOther ? notHttp2 : (this.#cause ?? (isTls ? closedAfterHandshake : closedBeforeHttp2));
    const message = `cannot connect to ${formatAddress(this.#address)}: ${reason}`;
    const code = isOther ? 'NOT_HTTP2' : isTls && this.#cause === undefined ? 'CLOSED_AFTER_HANDSHAKE' : undefined;
    const cause = code === undefined ? this.#tlsError : new NetworkError('tls', message, { cause: { code } });
    return new RpcError('unavailable', message, { cause });
  }

  end(): void {
    this.#timer.cancel();
  }
}
