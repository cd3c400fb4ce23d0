/** The recorded results of the clients of one run. Times are milliseconds on the machine's monotonic clock. */
export interface History {
  readonly acks: 'all' | '1';
  /** Whether the producers are idempotent: then a retry must not write a record twice (C4). */
  readonly isIdempotent: boolean;
  readonly partitions: number;
  /** Whether a reader may read records again. It must not skip any in either case. */
  readonly readersGoBack: boolean;
  readonly sends: readonly Send[];
  /** In the order in which each reader received them. */
  readonly polls: readonly Read[];
  /** Responses to ListOffsets requests for the latest offset. */
  readonly ends: readonly ListedOffset[];
  /** Committed offsets of the group, if there is one. */
  readonly committed: readonly ListedOffset[];
  /** All records after healing, from the first offset to the end, in order for each partition. */
  readonly final: readonly Read[];
}

/**
 * `acked`: acknowledged at `offset`. `failed`: definitely not in the log (row 55). `unknown`: may be in the log, or
 * there was no response before the end of the run.
 */
export type SendOutcome = 'acked' | 'failed' | 'unknown';

export interface Send {
  readonly producer: number;
  readonly sequence: number;
  readonly partition: number;
  readonly invokedMs: number;
  readonly endedMs: number;
  readonly outcome: SendOutcome;
  /** -1 unless acked. */
  readonly offset: number;
  readonly error: string | undefined;
}

export interface Read {
  readonly reader: number;
  readonly partition: number;
  readonly offset: number;
  /** Both are -1 for torn bytes that belong to no send. */
  readonly producer: number;
  readonly sequence: number;
  readonly atMs: number;
}

/** An offset that a client requested: the latest offset of a partition, or the group's committed offset. */
export interface ListedOffset {
  readonly partition: number;
  readonly offset: number;
  readonly invokedMs: number;
  readonly endedMs: number;
}

/** The same key for a record in sends, reads and logs. */
export function recordKey(record: { readonly producer: number; readonly sequence: number }): string {
  return `${record.producer}:${record.sequence}`;
}

/** One line of the history file. */
export type HistoryLine =
  | ({ readonly kind: 'start' } & Pick<History, 'acks' | 'isIdempotent' | 'partitions' | 'readersGoBack'>)
  | ({ readonly kind: 'send' } & Send)
  | ({ readonly kind: 'poll' } & Read)
  | ({ readonly kind: 'end' } & ListedOffset)
  | ({ readonly kind: 'committed' } & ListedOffset)
  | ({ readonly kind: 'final' } & Read);

export function parseHistory(text: string): History {
  const sends: Send[] = [];
  const polls: Read[] = [];
  const ends: ListedOffset[] = [];
  const committed: ListedOffset[] = [];
  const final: Read[] = [];
  let acks: 'all' | '1' = 'all';
  let partitions = 0;
  let isIdempotent = false;
  let readersGoBack = false;
  for (const text_ of text.split('\n')) {
    if (text_ === '') continue;
    const line = JSON.parse(text_) as HistoryLine;
    if (line.kind === 'start') ({ acks, isIdempotent, partitions, readersGoBack } = line);
    else if (line.kind === 'send') sends.push(line);
    else if (line.kind === 'poll') polls.push(line);
    else if (line.kind === 'end') ends.push(line);
    else if (line.kind === 'committed') committed.push(line);
    else final.push(line);
  }
  const located = isIdempotent ? withOffsets(sends, final) : sends;
  return { acks, isIdempotent, partitions, readersGoBack, sends: located, polls, ends, committed, final };
}

/**
 * A retry of a batch that is older than the last five batches of its producer is acknowledged without an offset (row
 * 42). Such a record is checked at its offset in the final read. If it is missing there, it violates C1.
 */
function withOffsets(sends: readonly Send[], final: readonly Read[]): readonly Send[] {
  const offsets = new Map(final.map((read) => [recordKey(read), read.offset]));
  return sends.map((send) =>
    send.outcome === 'acked' && send.offset === -1 ? { ...send, offset: offsets.get(recordKey(send)) ?? -1 } : send,
  );
}
