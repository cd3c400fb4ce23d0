import { refused, type Step } from './exchange.ts';

/** The result of a successful authentication. The client must re-authenticate before the session expires (KIP-368). */
export interface SaslSession {
  readonly mechanism: string;
  readonly user: string;
  /** By the monotonic clock. */
  readonly expiresMs: number;
}

/** The shorter of the credential's remaining lifetime and `connections.max.reauth.ms`. Zero means unlimited. */
export function sessionLifetimeMs(credentialMs: number | undefined, reauthMsMax: number): number {
  const limits = [credentialMs, reauthMsMax || undefined].filter((limit) => limit !== undefined);
  return limits.length === 0 ? 0 : Math.max(1, Math.min(...limits));
}

/** Rejects a re-authentication that changes the mechanism or the user. Returns every other step unchanged. */
export function checkReauthentication(session: SaslSession | undefined, mechanism: string, step: Step): Step {
  if (step.kind !== 'authenticated' || session === undefined) return step;
  if (mechanism !== session.mechanism) return refused('the client re-authenticated with a different mechanism');
  return step.user === session.user ? step : refused('the client re-authenticated as another user');
}
