/**
 * The history of the transactional writers and readers. Times are milliseconds on the machine's monotonic clock. A
 * transaction name such as `w1.2/17` consists of the transactional id, the process number and the transaction number.
 */
export type WriterEvent =
  /**
   * `partitions` lists the partition of each record of the transaction. The event is written before the first record is
   * sent.
   */
  | {
      readonly kind: 'begin';
      readonly transaction: string;
      readonly partitions: readonly number[];
      readonly atMs: number;
    }
  /** Written before the commit is requested, so a transaction without this event cannot have been committed. */
  | { readonly kind: 'commit'; readonly transaction: string; readonly atMs: number }
  | {
      readonly kind: 'end';
      readonly transaction: string;
      readonly outcome: TransactionOutcome;
      /** The acknowledged offset of each record of a committed transaction. */
      readonly offsets: readonly number[];
      /** Undefined if the transaction ended as planned. */
      readonly error: string | undefined;
      readonly atMs: number;
    };

/** `unknown` means that the transaction was either committed completely or not at all. */
export type TransactionOutcome = 'committed' | 'aborted' | 'unknown';

/**
 * `committed` and `uncommitted` read the writers' records with that isolation level. `copies` reads the copier's
 * output.
 */
export const views = ['committed', 'uncommitted', 'copies'] as const;
export type View = (typeof views)[number];

export interface TransactionalRead {
  readonly view: View;
  /** Read again from the start, after all faults and clients have ended. */
  readonly isFinal: boolean;
  readonly partition: number;
  readonly offset: number;
  readonly value: string;
  readonly atMs: number;
}

/**
 * The value of the non-transactional record that follows the last transaction in each partition. A reader is done when
 * it has read this record.
 */
export const lastValue = 'end';

/** The record with this index in a transaction of `size` records. */
export function encodeRecord(transaction: string, index: number, size: number): string {
  return `${transaction}/${index}/${size}`;
}

export interface TransactionalValue {
  readonly transaction: string;
  readonly index: number;
  readonly size: number;
}

/** Undefined for bytes that no writer has sent. */
export function decodeRecord(value: string): TransactionalValue | undefined {
  const match = /^(\w+\.\d+\/\d+)\/(\d+)\/(\d+)$/.exec(value);
  return match === null
    ? undefined
    : { transaction: match[1] as string, index: Number(match[2]), size: Number(match[3]) };
}

/** Parses one event per line. The last line of a killed process may be incomplete. */
export function parseLines<Event>(text: string): Event[] {
  return text
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as Event);
}
