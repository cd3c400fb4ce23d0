/**
 * `GET session` describes the session, `POST session` signs in with `Credentials`, and `DELETE session` signs out. All
 * other routes respond with status 401 until the user has signed in.
 */
export interface SessionState {
  /** The ways to sign in. Empty if the console does not authenticate its users. */
  readonly methods: readonly ('password' | 'token')[];
  /** Null if the user must sign in. */
  readonly user: SessionUser | null;
  /** False if `console.write.enable` prohibits changes. */
  readonly isWritable: boolean;
}

export interface SessionUser {
  /** For example `User:alice`. */
  readonly principal: string;
  /** The value of the header `x-csrf-token`, which every request other than GET needs. */
  readonly csrfToken: string;
  /** In milliseconds since the epoch. Null if there is no session that could expire. */
  readonly expiresMs: number | null;
  /** The operations that the user may perform on the cluster. */
  readonly clusterOperations: readonly Operation[];
  /** Whether there is a name under which the user may create a topic. */
  readonly canCreateTopics: boolean;
}

export type Credentials = { readonly user: string; readonly password: string } | { readonly token: string };

export const resourceTypes = ['topic', 'group', 'cluster', 'transactional-id'] as const;
export type ResourceType = (typeof resourceTypes)[number];

export const operations = [
  'read',
  'write',
  'create',
  'delete',
  'alter',
  'describe',
  'cluster-action',
  'describe-configs',
  'alter-configs',
  'idempotent-write',
] as const;
/** `GET permissions?type=topic&name=orders` returns the operations that the user may perform on a resource. */
export type Operation = (typeof operations)[number];
