import { type Admit, brokerMethods, identityMethods, RpcError } from '@naru/rpc';
import { type Clock, type Connection, HandshakeQueue, longWorkOf, type Timers } from '@naru/runtime';
import type { ClientSession } from '../security/caller.ts';
import { type AuthenticationRules, Authenticator } from '../security/sasl/authenticator.ts';
import { checkGrpcSession } from './reauthentication.ts';

/** Time within which a client must authenticate after its connection is accepted, without the time in queues. */
const authenticationMsMax = 10_000;
/** Time for a client to read the error after its authentication has failed. */
const failureLingerMs = 1_000;
/** This many messages of a login take about a millisecond. */
const stepsPerTurn = 4;

const queues = new WeakMap<object, HandshakeQueue>();

export interface AuthenticationOptions {
  readonly rules: AuthenticationRules;
  readonly clock: Clock;
  readonly timers: Timers;
  /** When the connection was accepted. */
  readonly acceptedMs: number;
  /**
   * Whether the connection is closed when the SASL session expires. Otherwise only the next request is rejected, as in
   * Kafka, whose clients re-authenticate when they have something to send.
   */
  readonly closesExpired: boolean;
  /** Logs the reason. */
  readonly onRefused: (reason: string) => void;
}

/**
 * Requires the client to authenticate. Closes the connection if the client does not authenticate in time, fails to
 * authenticate, or lets its session expire. Returns a function to call when the connection has closed.
 */
export function requireAuthentication(
  connection: Connection,
  session: ClientSession,
  { rules, clock, timers, acceptedMs, closesExpired, onRefused }: AuthenticationOptions,
): () => void {
  const closeAfter = (delayMs: number, reason?: string) =>
    timers.after(delayMs, () => {
      if (reason !== undefined) onRefused(reason);
      connection.destroy();
    });
  let deadlineMs = acceptedMs + authenticationMsMax;
  const closeAtDeadline = () =>
    closeAfter(Math.max(0, deadlineMs - clock.monotonicMs()), `did not authenticate within ${authenticationMsMax} ms`);
  let timer = closeAtDeadline();
  let isClosed = false;
  let leaveQueue: (() => void) | undefined;
  session.login = new Authenticator({
    rules,
    clock,
    timers,
    inTurn: (kind, step) =>
      new Promise((resolve, reject) => {
        if (isClosed) return resolve(undefined);
        const queue = queues.get(kind) ?? new HandshakeQueue(longWorkOf({ clock, timers }), stepsPerTurn);
        queues.set(kind, queue);
        const queuedMs = clock.monotonicMs();
        const start = (): Promise<void> => {
          leaveQueue = undefined;
          deadlineMs += clock.monotonicMs() - queuedMs;
          timer = closeAtDeadline();
          return Promise.resolve().then(step).then(resolve, reject);
        };
        leaveQueue = () => {
          queue.remove(start);
          resolve(undefined);
        };
        timer.cancel();
        queue.add(start);
      }),
    onAuthenticated: (principal, validMs) => {
      timer.cancel();
      if (closesExpired && validMs > 0)
        timer = closeAfter(validMs, 'did not re-authenticate before its session expired');
      session.authenticated(principal);
    },
    onRefused: (reason) => {
      timer.cancel();
      onRefused(reason);
      timer = closeAfter(failureLingerMs);
    },
  });
  return () => {
    isClosed = true;
    timer.cancel();
    leaveQueue?.();
  };
}

/** Rejects all gRPC calls except Verify and Authenticate while the client has yet to authenticate. */
export function admitAuthenticated(session: ClientSession): Admit | undefined {
  const { login, listener } = session;
  if (login === undefined) return undefined;
  return (path) => {
    if (path === brokerMethods.authenticate.path || path === identityMethods.verify.path)
      return login.rules.receivedBytesMax;
    if (!login.isDue) return Number.POSITIVE_INFINITY;
    checkGrpcSession(session);
    const mechanisms = [...login.rules.mechanisms.keys()].join(', ');
    throw new RpcError('unauthenticated', `listener ${listener} requires authentication with ${mechanisms}`);
  };
}
