import { RpcError, type RpcStream, type StreamEvents, type coordinator as wire } from '@naru/rpc';

export type ClientStream = RpcStream<wire.SessionResponse, wire.SessionRequest>;
export type SessionHandler = StreamEvents<wire.SessionRequest>;

/**
 * Waits for the Connect message of a session stream, which determines the stream's handler. `choose` returns the
 * handler, which receives all messages including Connect, or throws an `RpcError` to end the stream.
 */
export function acceptSession(stream: ClientStream, choose: (connect: wire.Connect) => SessionHandler): void {
  let handler: SessionHandler | undefined;
  const open = ({ message }: wire.SessionRequest): SessionHandler => {
    try {
      if (message?.$case === 'connect') return choose(message.value);
      throw new RpcError('failed-precondition', 'a session stream must start with one Connect');
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      stream.fail(error);
      return { onMessage: () => {}, onClose: () => {} };
    }
  };
  stream.handle({
    onMessage: (request) => {
      handler ??= open(request);
      handler.onMessage(request);
    },
    onDrain: () => handler?.onDrain?.(),
    onEnd: () => stream.end(),
    onClose: (error) => handler?.onClose(error),
  });
}
