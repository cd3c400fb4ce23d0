import type { SessionId, Zxid } from './command.ts';
import { limits } from './limits.ts';

/**
 * The replicated state of a session. The time of its last message is not replicated: only the leader has it.
 * `listeners/session-expiry.ts` decides when a session expires.
 */
export interface Session {
  readonly id: SessionId;
  /** Prevents a client from resuming another client's session by mistake. It does not protect against attackers. */
  readonly password: Uint8Array;
  readonly timeoutMs: number;
  /** Incremented by every attach; see the races in `listeners/session-expiry.ts`. */
  touches: number;
  /** Paths of its ephemeral znodes. */
  readonly ephemerals: Set<string>;
  /** Bytes of their paths and data. */
  ephemeralBytes: number;
}

export function newSession(id: SessionId, password: Uint8Array, timeoutMs: number, touches: number): Session {
  return { id, password, timeoutMs, touches, ephemerals: new Set(), ephemeralBytes: 0 };
}

export function sessionIdOf(zxid: Zxid): SessionId {
  return zxid.toString(16).padStart(16, '0');
}

/** Bytes that an ephemeral znode counts towards `ephemeralBytesPerSessionMax`. */
export function ephemeralCost(path: string, data: Uint8Array): number {
  return path.length + data.length;
}

/** Returns the reason why the session cannot own these additional ephemeral znodes or bytes, or undefined. */
export function ephemeralProblem(session: Session, moreNodes: number, moreBytes: number): string | undefined {
  if (session.ephemerals.size + moreNodes > limits.ephemeralsPerSessionMax) {
    return `the session has ${limits.ephemeralsPerSessionMax} ephemeral znodes (ephemeralsPerSessionMax)`;
  }
  if (session.ephemeralBytes + moreBytes > limits.ephemeralBytesPerSessionMax) {
    return `the session's ephemeral znodes would exceed ${limits.ephemeralBytesPerSessionMax} bytes (ephemeralBytesPerSessionMax)`;
  }
  return undefined;
}

export type Sessions = Map<SessionId, Session>;
