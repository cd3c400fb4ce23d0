import type { SourceItem } from '../../api/connector.ts';
import { ConnectError, RetriableError } from '../../api/errors.ts';
import type { SourceFields } from '../../api/record.ts';
import type { Capture } from './capture.ts';
import { quoteName, quoteText } from './client.ts';
import { copyOut } from './copy.ts';
import type { Origin } from './envelope.ts';
import { decodeMessage, formatLsn, type Message, statusUpdate } from './pgoutput.ts';
import { idleSlot } from './slot.ts';
import type { CapturedTable } from './table.ts';

/**
 * The transactions that committed before `lsn` are read, and so are the first `changes` of the one that commits at
 * `lsn`. The LSN of a change would not do: transactions interleave in the log, and the rows of a COPY share LSNs.
 */
export type Position = { readonly lsn: number; readonly changes: number };

export const partitionOf = ({ config }: Capture): SourceFields => ({ server: config['topic.prefix'] });

/** Far below any usual `wal_sender_timeout`. The server's requests for a reply are not seen while the task waits. */
const statusIntervalMs = 1_000;

/**
 * Yields the changes after a position. With an `endLsn`, it yields only the transactions that commit before it, and no
 * offsets, because a snapshot is still to follow.
 */
export async function* readChanges(capture: Capture, start: Position, endLsn?: number): AsyncGenerator<SourceItem[]> {
  const { config } = capture;
  await idleSlot(capture);
  const client = await capture.connect({ replication: 'database' });
  const connection = client.connection as typeof client.connection & { sendCopyFromChunk(bytes: Buffer): void };
  let confirmedLsn = 0;
  let timer: NodeJS.Timeout | undefined;
  const confirm = (): void => connection.sendCopyFromChunk(statusUpdate(confirmedLsn, Date.now()));
  connection.once('replicationStart', () => {
    timer = setInterval(confirm, statusIntervalMs);
  });
  capture.offsets.onCommitted(({ offset }) => {
    confirmedLsn = Number(offset.lsn);
    if (timer !== undefined) confirm();
  });
  const options = `proto_version '1', publication_names ${quoteText(quoteName(config['publication.name']))}`;
  const sql = `START_REPLICATION SLOT ${quoteName(config['slot.name'])} LOGICAL ${formatLsn(start.lsn)} (${options})`;
  const reader = new TransactionReader(start);
  const partition = partitionOf(capture);
  const hasEnded = (): boolean => endLsn !== undefined && reader.position.lsn >= endLsn;
  try {
    for await (const messages of copyOut(client, sql, decodeMessage)) {
      const items: SourceItem[] = [];
      for (const message of messages) {
        if (hasEnded()) break;
        const previous = reader.position;
        if (message.kind !== 'relation') reader.read(message, items);
        else reader.tables.set(message.id, capture.isSelected(message) ? await capture.describe(message) : null);
        if (endLsn === undefined && reader.position !== previous) items.push({ partition, offset: reader.position });
      }
      if (items.length > 0) yield items;
      if (hasEnded()) return;
    }
    throw new RetriableError('the server has ended the replication');
  } finally {
    clearInterval(timer);
    timer = undefined;
    await client.end();
  }
}

/** Follows the position through the messages, and leaves out the changes before it. */
class TransactionReader {
  /** Null for a table that is not captured. */
  readonly tables = new Map<number, CapturedTable | null>();
  position: Position;
  #transaction: Origin | undefined;
  #changes = 0;

  constructor(start: Position) {
    this.position = start;
  }

  read(message: Message, items: SourceItem[]): void {
    if (message.kind === 'change') {
      if (++this.#changes <= this.position.changes) return;
      for (const id of message.relations) {
        const table = this.tables.get(id);
        if (table === undefined || this.#transaction === undefined)
          throw new ConnectError('the server sent a change without its table or its transaction');
        table?.append(message, this.#transaction, items);
      }
      this.position = { lsn: this.position.lsn, changes: this.#changes };
    } else if (message.kind === 'begin') {
      const { commitLsn, timeUs, xid } = message;
      this.#transaction = { timeUs, xid, snapshot: 'false', commitLsn };
      this.#changes = 0;
      this.#advance(commitLsn);
    } else if (message.kind === 'commit' || (message.kind === 'keepalive' && this.#transaction === undefined)) {
      // Keepalives let the slot pass the log of other tables and databases.
      this.#transaction = undefined;
      this.#advance(message.lsn);
    }
  }

  #advance(lsn: number): void {
    if (lsn > this.position.lsn) this.position = { lsn, changes: 0 };
  }
}
