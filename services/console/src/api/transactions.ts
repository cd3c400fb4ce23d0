/** `GET transactions?search=&from=&limit=`. Open transactions come first. */
export interface TransactionPage {
  readonly total: number;
  readonly transactions: readonly TransactionSummary[];
}

export interface TransactionSummary {
  readonly id: string;
  readonly state: string;
  readonly coordinator: number;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly timeoutMs: number;
  /** Null unless a transaction is open. */
  readonly startedMs: number | null;
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[];
}

/**
 * A transaction that is open in a partition although no coordinator will end it. `GET transactions/hanging` returns a
 * list of these. It queries every partition, so it should not be polled.
 */
export interface HangingTransaction {
  readonly topic: string;
  readonly partition: number;
  readonly producerId: number;
  readonly startOffset: number;
  readonly lastActiveMs: number;
}
