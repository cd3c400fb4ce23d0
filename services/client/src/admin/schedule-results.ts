import type { KafkaError } from '../errors.ts';
import type { AdminCallOptions } from './admin-options.ts';

/** A record that waits for its time, or that could not be delivered. */
export interface ScheduledRecord {
  readonly topic: string;
  readonly partition: number;
  readonly id: string;
  /** The time of the next delivery, in milliseconds since the epoch. */
  readonly dueAt: number;
  readonly everyMs: number | undefined;
  readonly cron: string | undefined;
  readonly timeZone: string | undefined;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly (readonly [name: string, value: Uint8Array | null])[];
  /** Why the record, or its last occurrence, could not be delivered. */
  readonly failure: string | undefined;
  /** The position of the record in the list. */
  readonly cursor: string;
}

/** The options of `listScheduled`. */
export interface ListScheduledOptions extends AdminCallOptions {
  /** Lists only the record with this id. */
  readonly id?: string | undefined;
  /** The last record of the previous page. */
  readonly after?: { readonly cursor: string } | undefined;
  /** The maximum number of records. Default: 1,000. */
  readonly limit?: number | undefined;
}

/** The result of `cancelScheduled` or `sendScheduled` for one id. */
export interface ScheduledOutcome {
  readonly id: string;
  /** False if the id is unknown, or if the delivery of its record had already begun. */
  readonly wasWaiting: boolean;
  readonly error: KafkaError | undefined;
}

/** The scheduled records of one topic. Times are milliseconds since the epoch. */
export interface ScheduledTopic {
  readonly topic: string;
  readonly waiting: number;
  /** The waiting records that have been due for 30 seconds. */
  readonly overdue: number;
  readonly nextDueAt: number | undefined;
  /** Why records are overdue, unless they are only too many. */
  readonly obstacle: string | undefined;
  /** The records that could not be delivered. */
  readonly lost: number;
  readonly lossCause: string | undefined;
  readonly lastLossAt: number | undefined;
}
