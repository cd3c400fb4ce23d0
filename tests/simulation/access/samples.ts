import type { ResourceType } from '../../../services/broker/src/security/authorizer.ts';

/** The resource names that the samples use. */
export const names = {
  topic: 'events',
  group: 'readers',
  offsets: 'manual',
  queue: 'jobs',
  transaction: 'payments',
} as const;

/**
 * A harmless request. With the permissions that its API requires, the response has no authorization error. Without
 * them, the response has such an error or omits the data that `shows` detects.
 */
export interface Sample {
  readonly request: object;
  /** The version of a Kafka request. The default is the newest. */
  readonly version?: number;
  /** The `when` values of the API's conditional requirements that apply to this request. */
  readonly when?: readonly string[];
  /** A request that is sent first, with the same permissions, to open a session. */
  readonly opener?: { readonly api: unknown; readonly request: object };
  readonly shows?: string;
  /** The broker closes the connection after the response. */
  readonly isClosing?: true;
  /** The type of the named resource, for an API whose required permissions depend on it. */
  readonly type?: ResourceType;
}

export type Samples = Readonly<Record<string, readonly Sample[]>>;
