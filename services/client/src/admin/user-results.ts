import type { KafkaError } from '../errors.ts';

/** The SCRAM mechanism for which a password is stored. */
export type ScramMechanismName = 'SCRAM-SHA-256' | 'SCRAM-SHA-512';

/** Sets the password of a user, or removes it: `{ user: 'alice', mechanism: 'SCRAM-SHA-256', password: '…' }`. */
export interface ScramCredentialAlteration {
  readonly user: string;
  readonly mechanism: ScramMechanismName;
  /** If undefined, the credential is removed, and the user can no longer authenticate with this mechanism. */
  readonly password?: string | undefined;
  /** From 4,096 to 16,384; default: 4,096. */
  readonly iterations?: number | undefined;
}

/** The result for one user. The changes to a user are applied atomically. */
export interface UserOutcome {
  readonly user: string;
  readonly error: KafkaError | undefined;
}

/** The mechanisms with which a user can authenticate. */
export interface UserScramCredentials extends UserOutcome {
  readonly credentials: readonly { readonly mechanism: ScramMechanismName; readonly iterations: number }[];
}
