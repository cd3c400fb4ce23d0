import { type Admit, brokerMethods, RpcError } from '@naru/rpc';
import type { Clock, Connection, Timers } from '@naru/runtime';
import type { ClientSession } from '../security/caller.ts';
import { type AuthenticationRules, Authenticator } from '../security/sasl/authenticator.ts';
import { checkGrpcSession } from './reauthentication.ts';

/** Time within which a client must authenticate after its connection is accepted. */
const authenticationMsMax = 10_000;
/** Time for a client to read the error after its authentication has failed. */
const failureLingerMs = 1_000;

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
  const leftMs = Math.max(0, acceptedMs + authenticationMsMax - clock.monotonicMs());
  let timer = closeAfter(leftMs, `did not authenticate within ${authenticationMsMax} ms`);
  session.login = new Authenticator({
    rules,
    clock,
    timers,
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
  return () => timer.cancel();
}

/** Rejects all gRPC calls except Authenticate while the client has yet to authenticate. */
export function admitAuthenticated(session: ClientSession): Admit | undefined {
  const { login, listener } = session;
  if (login === undefined) return undefined;
  return (path) => {
    if (path === brokerMethods.authenticate.path) return login.rules.receivedBytesMax;
    if (!login.isDue) return Number.POSITIVE_INFINITY;
    checkGrpcSession(session);
    const mechanisms = [...login.rules.mechanisms.keys()].join(', ');
    throw new RpcError('unauthenticated', `listener ${listener} requires authentication with ${mechanisms}`);
  };
}
