import type { SubjectDetail } from './applications.ts';
import type { Acl, QuotaEntity, QuotaName, ScramMechanism } from './security.ts';

/**
 * The input of each kind of change. `POST changes/KIND` takes the input, changes nothing and returns a `Preview`.
 * `POST apply` takes an `Approval` of that preview and returns `Applied`.
 */
export interface ChangeInputs {
  'create-topic': { name: string; partitions?: number; replicationFactor?: number; settings?: Record<string, string> };
  /** Null restores the default of a setting. */
  'alter-topic': { topic: string; settings: Record<string, string | null> };
  /** `partitions` is the new total. */
  'add-partitions': { topic: string; partitions: number };
  /** Without `partition`, the change applies to all partitions. */
  'delete-records': { topic: string; partition?: number; before: Position };
  'delete-topic': { topic: string };
  /** The preview of an incompatible schema has the reasons as its warnings, and cannot be applied. */
  'register-schema': { subject: string } & Pick<SubjectDetail, 'type' | 'schema'> &
    Partial<Pick<SubjectDetail, 'references'>>;
  /** Without `version`, it deletes all versions. Unless the deletion is permanent, the ids remain valid. */
  'delete-schema': { subject: string; version?: number; permanent?: boolean };
  'reset-offsets': { group: string; topic: string; partition?: number; to: Position };
  'delete-group': { group: string };
  'clear-losses': { group: string };
  'retry-dead-job': { group: string; topic: string; partition: number; offset: number };
  /** Retries the dead jobs in `topic`, or in all topics that the user may read. `since` is in milliseconds. */
  'retry-dead-jobs': { group: string; topic?: string; since?: number };
  'cancel-scheduled': { topic: string; id: string };
  'send-scheduled': { topic: string; id: string };
  /** Sends up to 1,000 records that could not be delivered and do not repeat. */
  'send-failed-scheduled': { topic: string };
  'clear-scheduled-losses': { topic: string };
  'create-acls': { acls: readonly Acl[] };
  'delete-acls': { acls: readonly Acl[] };
  /** Creates a user or replaces the password. By default, it sets the credentials of the enabled mechanisms. */
  'set-user': { user: string; password: string; mechanism?: ScramMechanism };
  'delete-user': { user: string };
  /** Null removes a limit. */
  'set-quota': { entity: QuotaEntity; limits: Partial<Record<QuotaName, number | null>> };
  /** `throttle` is in bytes per second. `include` names drained brokers that receive replicas again. */
  rebalance: { throttle?: number; include?: readonly number[] };
  drain: { broker: number; throttle?: number };
  'cancel-reassignments': Record<string, never>;
  /** Aborts the open transaction of a transactional id, and fences its producer. */
  'abort-transaction': { transactionalId: string };
  'abort-hanging-transaction': { topic: string; partition: number; startOffset: number };
}

export type ChangeKind = keyof ChangeInputs;

export type Position = 'earliest' | 'latest' | { readonly offset: number } | { readonly timeMs: number };

export interface Preview {
  /** Identifies the preview for ten minutes. Null if there is nothing to change. */
  readonly id: string | null;
  /** One sentence that describes the change. */
  readonly summary: string;
  /** A table of the effects. */
  readonly columns: readonly string[];
  readonly rows: readonly (readonly (string | number)[])[];
  /** The number of further rows that the response omits. */
  readonly omittedRows: number;
  readonly warnings: readonly string[];
  /** The text that the user must type, or null if the change destroys nothing. */
  readonly confirmation: string | null;
}

/** A wrong confirmation fails with status 400. A preview that is expired or out of date fails with status 409. */
export interface Approval {
  readonly id: string;
  readonly confirmation?: string;
}

export interface Applied {
  /** One sentence that describes the result. */
  readonly message: string;
}
