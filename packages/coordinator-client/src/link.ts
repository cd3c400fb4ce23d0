import {
  coordinatorMethods,
  type Rpc,
  type RpcChannel,
  RpcError,
  type RpcStream,
  type coordinator as wire,
} from '@naru/rpc';
import { type Address, formatMs, type Timers } from '@naru/runtime';
import { request } from './wire.ts';

type Message = NonNullable<wire.SessionResponse['message']>;

/** The outcome of a connection attempt. `failed` means that the node did not respond. */
export type LinkOutcome =
  | { readonly kind: 'connected'; readonly link: Link; readonly connected: wire.Connected }
  | { readonly kind: 'refused'; readonly refused: wire.Refused }
  | { readonly kind: 'failed'; readonly error: Error };

export interface LinkEvents {
  onMessage(message: Message): void;
  /** Called once, unless `close` was called. */
  onBroken(error: Error): void;
}

/** One attached session stream. A broken link is not reused, and the session opens a new link. */
export class Link {
  readonly #channel: RpcChannel;
  readonly #stream: RpcStream<wire.SessionRequest, wire.SessionResponse>;
  #events: LinkEvents | undefined;

  constructor(channel: RpcChannel, stream: RpcStream<wire.SessionRequest, wire.SessionResponse>) {
    this.#channel = channel;
    this.#stream = stream;
  }

  /** Sets the receiver of events. Must be called in the same turn in which `openLink` returned the link. */
  handle(events: LinkEvents): void {
    this.#events = events;
  }

  send(message: NonNullable<wire.SessionRequest['message']>): void {
    this.#stream.send(request(message));
  }

  deliver(message: wire.SessionResponse['message']): void {
    if (message !== undefined) this.#events?.onMessage(message);
  }

  broken(error: Error): void {
    const events = this.#events;
    this.#events = undefined;
    void this.#channel.close();
    events?.onBroken(error);
  }

  async close(): Promise<void> {
    this.#events = undefined;
    this.#stream.fail();
    await this.#channel.close();
  }
}

interface LinkOptions {
  readonly connectTimeoutMs: number;
  readonly timeoutMs: number;
  /** Makes the attempt fail immediately. */
  readonly signal: AbortSignal;
}

/** Connects within `connectTimeoutMs`, opens a stream and sends `connect`. Waits `timeoutMs` for the response. */
export async function openLink(
  rpc: Rpc,
  timers: Timers,
  address: Address,
  connect: wire.Connect,
  { connectTimeoutMs, timeoutMs, signal }: LinkOptions,
): Promise<LinkOutcome> {
  const connecting = rpc.connect(address, { timeoutMs: connectTimeoutMs });
  const outcome = await new Promise<LinkOutcome>((resolve) => {
    const fail = (error: Error): void => resolve({ kind: 'failed', error });
    signal.addEventListener('abort', () => fail(signal.reason), { once: true });
    connecting
      .then(async (channel) => signal.aborted || resolve(await connectSession(channel, timers, connect, timeoutMs)))
      .catch(fail);
  });
  if (outcome.kind !== 'connected') connecting.then((channel) => channel.close()).catch(() => {});
  return outcome;
}

function connectSession(
  channel: RpcChannel,
  timers: Timers,
  connect: wire.Connect,
  timeoutMs: number,
): Promise<LinkOutcome> {
  return new Promise((resolve) => {
    const stream = channel.open(coordinatorMethods.session);
    const link = new Link(channel, stream);
    let settled = false;
    const settle = (outcome: LinkOutcome): void => {
      settled = true;
      timer.cancel();
      resolve(outcome);
    };
    const timer = timers.after(timeoutMs, () => {
      settle({
        kind: 'failed',
        error: new RpcError('deadline-exceeded', `no response to Connect in ${formatMs(timeoutMs)}`),
      });
      stream.fail();
    });
    stream.handle({
      onMessage: ({ message }) => {
        if (settled) link.deliver(message);
        else if (message?.$case === 'connected') settle({ kind: 'connected', link, connected: message.value });
        else if (message?.$case === 'refused') settle({ kind: 'refused', refused: message.value });
        else settle({ kind: 'failed', error: new RpcError('internal', 'unexpected response to Connect') });
      },
      onClose: (error) => {
        const reason = error ?? new RpcError('unavailable', 'the coordinator ended the stream');
        if (settled) link.broken(reason);
        else settle({ kind: 'failed', error: reason });
      },
    });
    stream.send(request({ $case: 'connect', value: connect }));
  });
}
