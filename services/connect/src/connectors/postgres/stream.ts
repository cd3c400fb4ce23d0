import type pg from 'pg';
import type { SourceItem } from '../../api/connector.ts';
import { ConnectError, RetriableError } from '../../api/errors.ts';
import type { SourceFields, SourcePosition } from '../../api/record.ts';
import { Bypass, isUnprintable, unreadableTransaction } from './bypass.ts';
import type { Capture } from './capture.ts';
import { fullName } from './catalog.ts';
import { isRefusal, quoteName, quoteText } from './client.ts';
import { copyOut } from './copy.ts';
import type { Origin } from './envelope.ts';
import { GapError } from './gap.ts';
import { commitFields, type LastCommit } from './history.ts';
import { type Change, EncodingError, formatLsn, type Message, type Relation, statusUpdate } from './pgoutput.ts';
import { publicationGap, publicationNames, readPublication } from './publication.ts';
import type { Roster } from './roster.ts';
import { selectiveDecoder } from './selection.ts';
import { obeySignal } from './signals.ts';
import { idleSlot } from './slot.ts';
import { type CapturedTable, describeTable } from './table.ts';

/**
 * The transactions that committed before `lsn` are read, and so are the first `changes` of the one that commits at
 * `lsn`. The LSN of a change would not do: transactions interleave in the log, and the rows of a COPY share LSNs.
 */
export interface Position {
  readonly lsn: number;
  readonly changes: number;
  /** Whether the changes were counted with those of the catch-all publication. */
  readonly hasCatchAll?: boolean;
  /** The last of these changes, once this task has received it. */
  readonly last?: Place;
}

/** A change in its transaction, whatever other tables are published: the rows of one log record share a table. */
interface Place {
  readonly lsn: number;
  readonly row: number;
}

export interface Start {
  readonly position: Position;
  readonly lastCommit: LastCommit;
  /** The history that the positions belong to. It is null without a slot. */
  readonly history: string | null;
  /** The previous task may have written the transactions before this position without storing their offsets. */
  readonly repeatsUntilLsn: number;
}

export const partitionOf = ({ config }: Capture): SourceFields => ({ server: config['topic.prefix'] });

/** Far below any usual `wal_sender_timeout`. The server's requests for a reply are not seen while the task waits. */
const statusIntervalMs = 1_000;
/** A session remembers each table that it has seen, even a dropped one, so a new session follows after this many. */
const relationsMax = 100_000;

/** The server refuses the catch-all for changes older than itself, and beside a column list. */
const refusesCatchAll = (error: unknown): boolean =>
  error instanceof GapError || (error as pg.DatabaseError).routine === 'pgoutput_column_list_init';

/** Reads the slot in stretches, between which snapshots are written. Its session ends with the task. */
export class ChangeStream {
  readonly #capture: Capture;
  readonly #roster: Roster;
  readonly #bypass: Bypass;
  readonly #partition: SourceFields;
  readonly #relations = new Map<number, Relation>();
  /** The tables that were announced for the earlier changes of the transaction. */
  readonly #changedTables = new Set<Relation>();
  /** Null for a table that is not captured. */
  readonly #tables = new Map<number, CapturedTable | null>();
  #batches = this.#receive();
  #client: pg.Client | undefined;
  #messages: Message[] = [];
  readonly #start: Start;
  #position: Position;
  #lastCommit: LastCommit;
  #transaction: Origin | undefined;
  #changes = 0;
  #place: Place = { lsn: 0, row: 0 };
  /** The table that the server has described for its next change. */
  #announced: Relation | undefined;
  #isInSnapshot = false;
  #confirmedLsn = 0;
  #sessionLsn = 0;
  /** Whether the session reads the catch-all publication. */
  #hasCatchAll = false;
  /** Sessions do without the catch-all before this position. It is infinite until a survey finds the catch-all. */
  #bypassEndLsn: number | undefined;
  #sendStatus: (() => void) | undefined;
  /** The offset shows that 0.3.0 came before until the offsets of the tables do, which a crash could leave out. */
  #inherits: boolean;

  constructor(capture: Capture, roster: Roster, start: Start) {
    this.#capture = capture;
    this.#roster = roster;
    this.#bypass = new Bypass(capture, roster);
    this.#partition = partitionOf(capture);
    this.#start = start;
    this.#position = start.position;
    this.#lastCommit = start.lastCommit;
    this.#inherits = roster.predecessor === '0.3.0';
    capture.offsets.onCommitted(({ offset }) => {
      if (offset.__memory !== undefined) this.#inherits = false;
      if (offset.lsn === undefined || offset.snapshot) return;
      this.#confirmedLsn = Number(offset.lsn);
      this.#sendStatus?.();
    });
  }

  /** Takes over the changes of the roster, and returns all offsets that must be stored for them. */
  checkpoint(): SourceItem[] {
    const states = new Set(this.#roster.states);
    this.#isInSnapshot = [...states].some(({ snapshot }) => snapshot === 'initial');
    for (const [id, table] of this.#tables)
      if (table && (!states.has(table.state) || table.versions.earlier !== table.state.memory.layout))
        this.#tables.delete(id);
    return this.#roster.drain([this.#offset()]);
  }

  /** Yields the transactions that commit before `endLsn`. It stops earlier when `isDone` returns true. */
  async *read(endLsn: number, isDone?: () => boolean): AsyncGenerator<SourceItem[]> {
    this.#sendStatus?.();
    while (this.#position.lsn < endLsn && !isDone?.()) {
      if (this.#messages.length === 0) this.#messages = await this.#next();
      const items: SourceItem[] = [];
      for (let hasWaited = false; !hasWaited && this.#messages.length > 0 && this.#position.lsn < endLsn; ) {
        const message = this.#messages.pop() as Message;
        const previous = this.#position;
        if (this.#endsBypass(message)) await this.disconnect();
        else if (message.kind !== 'change') this.#note(message);
        else if (this.#count(message)) {
          for (const id of message.relations) {
            if (!this.#tables.has(id)) await this.#describe(id);
            const querying = this.#follow(id, message, items);
            // The values that are read again can be much larger than their messages, so they end the poll.
            hasWaited ||= querying !== undefined;
            if (querying !== undefined) await querying;
          }
          const hasCatchAll = this.#hasCatchAll;
          this.#position = { lsn: previous.lsn, changes: this.#changes, hasCatchAll, last: this.#place };
        }
        if (this.#position !== previous) this.#roster.drain(items).push(this.#offset());
      }
      if (items.length > 0) yield items;
    }
  }

  /** Adds the catch-all publication to a session that had to begin without it. */
  async useCatchAll(): Promise<void> {
    if (this.#hasCatchAll || this.#position.changes > 0 || Number.isFinite(this.#bypassEndLsn)) return;
    this.#bypassEndLsn = undefined;
    await this.disconnect();
  }

  /** Returns the next messages in reverse order. */
  async #next(): Promise<Message[]> {
    if (this.#relations.size > relationsMax && this.#position.changes === 0) await this.disconnect();
    let messages: Message[];
    try {
      messages = (await this.#batches.next()).value;
    } catch (error) {
      await this.#recover(error as Error);
      return [];
    }
    // The server describes the tables again after any change of a publication, such as a new row filter.
    if (!this.#hasCatchAll || !messages.some(({ kind }) => kind === 'relation')) return messages.reverse();
    const publication = await readPublication(this.#capture);
    if (publication?.catchAll === 'used') return messages.reverse();
    await this.#leaveCatchAll(Number.POSITIVE_INFINITY);
    return [];
  }

  /** Throws unless the error may be that of an unselected table, and another session can get past it. */
  async #recover(error: Error): Promise<void> {
    if (this.#hasCatchAll && refusesCatchAll(error)) return this.#leaveCatchAll(Number.POSITIVE_INFINITY);
    if (this.#transaction === undefined || this.#capture.signal.aborted) throw error;
    const { lsn } = this.#position;
    const failure = { lsn, changes: this.#changes, error, table: this.#announced && fullName(this.#announced) };
    if (error instanceof EncodingError) throw unreadableTransaction(this.#capture, { ...failure, table: error.table });
    if (this.#hasCatchAll && isRefusal(error) && this.#bypass.isLasting(failure))
      return this.#leaveCatchAll(await this.#bypass.plan(failure, lsn));
    if (!isUnprintable(error)) throw error;
    // A session that begins with the transaction describes only its tables, and one of them has the row.
    if (this.#sessionLsn === lsn) {
      const tables = this.#announced ? [this.#announced] : [...this.#changedTables];
      if (tables.length > 0 && tables.every(this.#capture.isSelected))
        throw unreadableTransaction(this.#capture, failure);
      await this.#bypass.noteSkipped(failure);
      this.#advance(lsn + 1);
    }
    await this.disconnect();
  }

  async #leaveCatchAll(untilLsn: number): Promise<void> {
    this.#hasCatchAll = false;
    this.#bypassEndLsn = untilLsn;
    this.#capture.isSurveyDue ||= !Number.isFinite(untilLsn);
    await this.disconnect();
  }

  /** Stops at the end of the bypass, because the server has left out the transactions that only the catch-all has. */
  #endsBypass(message: Message): boolean {
    if (this.#bypassEndLsn === undefined || this.#reachedBy(message) < this.#bypassEndLsn) return false;
    this.#advance(this.#bypassEndLsn);
    this.#bypassEndLsn = undefined;
    return true;
  }

  /** Counts a change, and returns whether it is after the position. */
  #count({ lsn }: Change): boolean {
    const { changes, hasCatchAll, last } = this.#position;
    const row = lsn === this.#place.lsn && this.#changes > 0 ? this.#place.row + 1 : 0;
    this.#place = { lsn, row };
    if (this.#announced) this.#changedTables.add(this.#announced);
    this.#announced = undefined;
    this.#changes++;
    if (last && hasCatchAll !== this.#hasCatchAll) return lsn > last.lsn || (lsn === last.lsn && row > last.row);
    if (this.#changes === changes) this.#position = { ...this.#position, last: this.#place };
    return this.#changes > changes;
  }

  /** Frees the server's WAL sender. The next `read` continues from the position, as after a restart. */
  async disconnect(): Promise<void> {
    const client = this.#client;
    if (client === undefined) return;
    this.#client = undefined;
    this.#sendStatus = undefined;
    this.#transaction = undefined;
    this.#messages = [];
    this.#relations.clear();
    this.#tables.clear();
    this.#batches = this.#receive();
    client.connection.stream.destroy();
    await idleSlot(this.#capture);
  }

  /** Debezium and earlier versions of Naru take a new snapshot if they find the field `snapshot`. */
  #offset(): SourcePosition {
    const { lsn, changes, hasCatchAll } = this.#position;
    const offset = {
      lsn,
      // An earlier version receives fewer changes, so it must repeat the transaction rather than skip that many.
      changes: hasCatchAll ? 0 : changes,
      ...(hasCatchAll && { __all_changes: changes }),
      __epoch: this.#roster.epoch,
      __history: this.#start.history,
      __slot: this.#capture.slot,
      ...commitFields(this.#lastCommit),
      ...(this.#inherits && { __inherits: true }),
    };
    return { partition: this.#partition, offset: this.#isInSnapshot ? { ...offset, snapshot: true } : offset };
  }

  #follow(id: number, change: Change, items: SourceItem[]): Promise<void> | undefined {
    if (this.#transaction === undefined) throw new ConnectError('the server sent a change without its transaction');
    const signals = this.#capture.config['signal.data.collection'];
    if (signals && change.op === 'c' && fullName(this.#relations.get(id) as Relation) === signals)
      obeySignal(this.#capture, this.#roster, change.after ?? []);
    const table = this.#tables.get(id);
    if (this.#hasCatchAll) table?.state.noteCaught(this.#position.lsn);
    return table?.follow(change, this.#transaction, this.#changes === 1, items);
  }

  async #describe(id: number): Promise<void> {
    const capture = this.#capture;
    const relation = this.#relations.get(id);
    if (relation === undefined) throw new ConnectError('the server sent a change without its table');
    const xid = this.#transaction?.xid ?? null;
    if (!relation.isDiscarded) {
      await capture.untilVisible(xid);
      await capture.withCatalog((client) => capture.names.readOne(client, relation));
    }
    const state = this.#roster.observe(relation, this.#position.lsn);
    const current = state && (await capture.definitionOf(id));
    const table = state ? await describeTable(capture, state, { relation, xid, current }) : null;
    this.#tables.set(id, table);
    if (table?.isOrderedWithoutKey && this.#position.lsn < this.#start.repeatsUntilLsn)
      table.state.invalidate('it has no key, and the restart may repeat its events');
  }

  #note(message: Message): void {
    if (message.kind === 'relation') {
      this.#relations.set(message.id, message);
      this.#tables.delete(message.id);
      // The root of a partition comes first.
      this.#announced ??= message;
    } else if (message.kind === 'begin') {
      const { commitLsn, timeUs, xid } = message;
      this.#transaction = { timeUs, xid, snapshot: 'false', commitLsn };
      this.#lastCommit = { lsn: commitLsn, timeUs, hasCatchAll: this.#hasCatchAll };
      this.#changes = 0;
      this.#announced = undefined;
      this.#changedTables.clear();
    } else if (message.kind === 'commit') this.#transaction = undefined;
    this.#advance(this.#reachedBy(message));
  }

  /** Returns the position before which a message shows all transactions to be sent, or 0. */
  #reachedBy(message: Message): number {
    if (message.kind === 'begin') return message.commitLsn;
    // Keepalives let the slot pass the log of other tables and databases.
    return message.kind === 'commit' || (message.kind === 'keepalive' && !this.#transaction) ? message.lsn : 0;
  }

  #advance(lsn: number): void {
    if (lsn > this.#position.lsn) this.#position = { lsn, changes: 0 };
  }

  /** Decides whether a new session reads the catch-all, and returns the names of its publications. */
  async #choosePublications(): Promise<string> {
    const capture = this.#capture;
    const publication = await readPublication(capture);
    const { lsn, changes, hasCatchAll, last } = this.#position;
    const isUsed = publication?.catchAll === 'used';
    const { inherited } = this.#bypass;
    if (isUsed && inherited && inherited.lsn >= lsn) this.#bypassEndLsn ??= await this.#bypass.plan(inherited, lsn);
    if (isUsed && changes > 0 && !hasCatchAll) this.#bypassEndLsn ??= lsn + 1;
    this.#hasCatchAll = isUsed && this.#bypassEndLsn === undefined;
    if (hasCatchAll && !this.#hasCatchAll && last === undefined) {
      capture.log.warn({}, 'the publications have changed, so the first events of one transaction may be repeated');
      this.#position = { lsn, changes: 0 };
    }
    return publicationNames(capture, publication?.hasCompanion === true, this.#hasCatchAll);
  }

  async *#receive(): AsyncGenerator<Message[], never> {
    const capture = this.#capture;
    const { clock } = capture;
    await idleSlot(capture);
    const client = await capture.connect({ replication: 'database' });
    this.#client = client;
    const connection = client.connection as typeof client.connection & { sendCopyFromChunk(bytes: Buffer): void };
    const sendStatus = (): void => connection.sendCopyFromChunk(statusUpdate(this.#confirmedLsn, clock.wallMs()));
    const repeat = (): void => {
      if (capture.signal.aborted || this.#client !== client) return;
      this.#sendStatus = sendStatus;
      sendStatus();
      clock.after(Math.min(statusIntervalMs, capture.heartbeatMs), repeat);
    };
    connection.once('replicationStart', repeat);
    // Since version 18, the server only warns of a missing publication, and leaves its changes out.
    let hasGap = false;
    client.on('notice', ({ code, routine, message }) => {
      if (code === '55000' && routine === 'LoadPublications') hasGap = true;
      else capture.warnOnce(`PostgreSQL warns: ${message}`);
    });
    const decodeSelected = await selectiveDecoder(capture, client);
    const watch = this.#bypass.watch(client, () => this.#hasCatchAll && this.#client === client);
    const decode = (bytes: Buffer): Message => {
      if (hasGap) throw publicationGap(capture);
      return watch(decodeSelected(bytes));
    };
    const names = await this.#choosePublications();
    const options = `proto_version '1', publication_names ${quoteText(names)}`;
    this.#sessionLsn = this.#position.lsn;
    const from = `${quoteName(capture.slot)} LOGICAL ${formatLsn(this.#sessionLsn)}`;
    try {
      yield* copyOut(client, `START_REPLICATION SLOT ${from} (${options})`, decode);
    } catch (error) {
      throw (error as pg.DatabaseError).routine === 'get_publication_oid' ? publicationGap(capture) : error;
    }
    throw new RetriableError('the server has ended the replication');
  }
}
