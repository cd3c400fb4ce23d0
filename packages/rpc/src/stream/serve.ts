import { type Address, AssertionError, formatMs, type PeerCertificate, type Timers } from '@naru/runtime';
import type { Binding } from '../binding.ts';
import type { CallContext, ServedConnection, StreamContext } from '../rpc.ts';
import { RpcError } from '../status.ts';
import type { MessageStream } from './message-stream.ts';

export interface Incoming {
  readonly client: StreamContext;
  /** Milliseconds until the caller's deadline. */
  readonly timeoutMs: number | undefined;
}

export interface ServeOptions {
  readonly timers: Timers;
  readonly onError: (error: unknown, path: string) => void;
}

/** Maximum delay of a 31-bit timer, 24 days. */
const timeoutMsMax = 2_147_483_647;

/** Passes a new stream to its handler. */
export function serveStream(
  binding: Binding,
  stream: MessageStream<unknown, unknown>,
  incoming: Incoming,
  options: ServeOptions,
): void {
  const { timeoutMs } = incoming;
  if (timeoutMs !== undefined) {
    const timer = options.timers.after(Math.min(timeoutMs, timeoutMsMax), () => {
      stream.fail(new RpcError('deadline-exceeded', `not completed within ${formatMs(timeoutMs)}`));
    });
    stream.afterClose(() => timer.cancel());
  }
  if (binding.kind === 'unary') {
    serveUnary(binding, stream, incoming, options);
    return;
  }
  try {
    binding.handler(stream, incoming.client);
  } catch (error) {
    failByHandler(stream, binding.path, error, options);
  }
}

/** Ends the stream with an error that its handler has thrown. */
export function failByHandler(
  stream: MessageStream<unknown, unknown>,
  path: string,
  error: unknown,
  options: ServeOptions,
): void {
  stream.fail(errorForCaller(path, error, options));
}

/**
 * Returns the error that the caller receives when a handler throws. A violated invariant stops the process. An
 * `RpcError` is returned unchanged. Other errors are logged, and the caller receives `internal` without details.
 */
export function errorForCaller(path: string, error: unknown, options: ServeOptions): RpcError {
  if (error instanceof AssertionError) throw error;
  if (error instanceof RpcError) return error;
  options.onError(error, path);
  return new RpcError('internal', 'the handler failed');
}

/** Creates the signal lazily, because most handlers never use it. */
export class UnaryContext implements CallContext {
  readonly connection: ServedConnection;
  readonly remote: Address;
  readonly peer: PeerCertificate | undefined;
  readonly session: unknown;
  readonly clientId: string;
  #controller: AbortController | undefined;
  #reason: RpcError | undefined;

  constructor({ connection, remote, peer, session, clientId }: StreamContext) {
    this.connection = connection;
    this.remote = remote;
    this.peer = peer;
    this.session = session;
    this.clientId = clientId;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#reason !== undefined) this.#controller.abort(this.#reason);
    return this.#controller.signal;
  }

  abort(reason: RpcError): void {
    this.#reason = reason;
    this.#controller?.abort(reason);
  }
}

function serveUnary(
  binding: Binding & { readonly kind: 'unary' },
  stream: MessageStream<unknown, unknown>,
  incoming: Incoming,
  options: ServeOptions,
): void {
  const context = new UnaryContext(incoming.client);
  let request: { readonly message: unknown } | undefined;
  stream.handle({
    onMessage: (message) => {
      if (request === undefined) request = { message };
      else stream.fail(new RpcError('invalid-argument', 'two requests in a unary call'));
    },
    onEnd: () => {
      if (request === undefined) stream.fail(new RpcError('invalid-argument', 'a unary call without a request'));
      else void respond(binding, request.message, context, stream, options);
    },
    onClose: (error) => {
      if (error !== undefined) context.abort(error);
    },
  });
}

async function respond(
  binding: Binding & { readonly kind: 'unary' },
  request: unknown,
  context: CallContext,
  stream: MessageStream<unknown, unknown>,
  options: ServeOptions,
): Promise<void> {
  try {
    const response = await binding.handler(request, context);
    stream.send(response);
    stream.end();
  } catch (error) {
    failByHandler(stream, binding.path, error, options);
  }
}
