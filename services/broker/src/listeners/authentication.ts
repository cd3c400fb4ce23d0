import { type Admit, brokerMethods, RpcError } from '@naru/rpc';
import type { Clock, Connection, Timers } from '@naru/runtime';
import type { ClientSession } from '../security/caller.ts';
import { Login, type LoginRules } from '../security/sasl/login.ts';
import { checkGrpcSession } from './reauthentication.ts';

/** Time for a client to log in, from the connection on. */
const authenticationMsMax = 10_000;
/** Time for a refused client to read why. */
const failureLingerMs = 1_000;

export interface AuthenticationOptions {
  readonly rules: LoginRules;
  readonly clock: Clock;
  readonly timers: Timers;
  /** When the connection was accepted. */
  readonly acceptedMs: number;
  /**
   * Whether the connection is closed when the login expires. Otherwise only its next request is refused, as in Kafka,
   * whose clients log in again when they have something to send.
   */
  readonly closesExpired: boolean;
  /** For the log. */
  readonly onRefused: (reason: string) => void;
}

/**
 * Asks the client of a connection to log in, and closes it when it does not, is refused, or lets its login expire.
 * Returns a function to call when the connection has closed.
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
  const leftMs = Math.max(0, acceptedMs + authenticationMsMax - clock.monotonicMs());
  let timer = closeAfter(leftMs, `did not log in within ${authenticationMsMax} ms`);
  session.login = new Login({
    rules,
    clock,
    timers,
    onAuthenticated: (principal, validMs) => {
      timer.cancel();
      if (closesExpired && validMs > 0) timer = closeAfter(validMs, 'did not log in again before its login expired');
      session.authenticated(principal);
    },
    onRefused: (reason) => {
      timer.cancel();
      onRefused(reason);
      timer = closeAfter(failureLingerMs);
    },
  });
  return () => timer.cancel();
}

/** Refuses all calls of our own protocol but the login, as long as one is due. */
export function admitAuthenticated(session: ClientSession): Admit | undefined {
  const { login, listener } = session;
  if (login === undefined) return undefined;
  return (path) => {
    if (path === brokerMethods.authenticate.path) return login.rules.receivedBytesMax;
    if (!login.isDue) return Number.POSITIVE_INFINITY;
    checkGrpcSession(session);
    const mechanisms = [...login.rules.mechanisms.keys()].join(', ');
    throw new RpcError('unauthenticated', `listener ${listener} needs a login with ${mechanisms}`);
  };
}
