import { type Api, encodeRequest, type Fields, FrameSplitter } from '@naru/kafka-protocol';
import type { Address, Connection, Network } from '@naru/runtime';

const frameBytesMax = 200 * 1024 * 1024;

/**
 * A minimal client on one connection that sends and receives raw frames of Kafka's protocol, so that it needs almost no
 * CPU time.
 */
export class RawClient {
  readonly #connection: Connection;
  /** Called with each response without its length prefix, in the order of the requests. */
  onResponse: (frame: Uint8Array) => void = () => {};
  #isClosed = false;

  constructor(connection: Connection) {
    this.#connection = connection;
    const frames = new FrameSplitter(frameBytesMax);
    connection.handle({
      onData: (bytes) => {
        frames.push(bytes);
        for (let frame = frames.next(); frame !== undefined; frame = frames.next()) this.onResponse(frame);
        this.#flush();
      },
      onClose: () => {
        if (!this.#isClosed) throw new Error('the broker closed the connection');
      },
    });
  }

  static async connect(network: Network, address: Address): Promise<RawClient> {
    return new RawClient(await network.connect(address));
  }

  #waiting: Uint8Array[] = [];

  /** Queues a request. Requests that are queued while responses are processed are written together. */
  send(frame: Uint8Array): void {
    this.#waiting.push(frame);
  }

  /** Writes requests immediately. Use it for the first requests on a connection. */
  sendNow(...frames: readonly Uint8Array[]): void {
    this.#waiting.push(...frames);
    this.#flush();
  }

  #flush(): void {
    if (this.#waiting.length > 0 && !this.#isClosed) this.#connection.write(this.#waiting);
    this.#waiting = [];
  }

  close(): void {
    this.#isClosed = true;
    this.#connection.destroy();
  }
}

/** Encodes a request with its length prefix. The frame can be sent repeatedly. */
export function frameOf<Request extends Fields>(
  api: Api<Request, Fields>,
  version: number,
  request: Parameters<typeof encodeRequest<Request>>[4],
): Uint8Array {
  return Buffer.concat(encodeRequest(api, version, 1, 'bench', request));
}
