import type pg from 'pg';
import type { SourceItem } from '../../api/connector.ts';
import { ConnectError, RetriableError } from '../../api/errors.ts';
import type { SourceFields, SourcePosition } from '../../api/record.ts';
import type { Capture } from './capture.ts';
import { fullName } from './catalog.ts';
import { quoteName, quoteText } from './client.ts';
import { copyOut } from './copy.ts';
import type { Origin } from './envelope.ts';
import { GapError } from './gap.ts';
import { commitFields, type LastCommit } from './history.ts';
import { type Change, decodeMessage, formatLsn, type Message, type Relation, statusUpdate } from './pgoutput.ts';
import { publicationGap, publicationNames, readPublication } from './publication.ts';
import type { Roster } from './roster.ts';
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
const featureNotSupported = '0A000';

/** Reads the slot in stretches, between which snapshots are written. Its session ends with the task. */
export class ChangeStream {
  readonly #capture: Capture;
  readonly #roster: Roster;
  readonly #partition: SourceFields;
  readonly #relations = new Map<number, Relation>();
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
  #isInSnapshot = false;
  #confirmedLsn = 0;
  /** Whether the session reads the catch-all publication, and whether the next one must do without it. */
  #hasCatchAll = false;
  #avoidsCatchAll = false;
  #sendStatus: (() => void) | undefined;
  /** The offset shows that 0.3.0 came before until the offsets of the tables do, which a crash could leave out. */
  #inherits: boolean;

  constructor(capture: Capture, roster: Roster, start: Start) {
    this.#capture = capture;
    this.#roster = roster;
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
        if (message.kind !== 'change') this.#note(message);
        else if (++this.#changes > previous.changes) {
          for (const id of message.relations) {
            if (!this.#tables.has(id)) await this.#describe(id);
            const querying = this.#follow(id, message, items);
            // The values that are read again can be much larger than their messages, so they end the poll.
            hasWaited ||= querying !== undefined;
            if (querying !== undefined) await querying;
          }
          this.#position = { lsn: previous.lsn, changes: this.#changes, hasCatchAll: this.#hasCatchAll };
        }
        if (this.#position !== previous) this.#roster.drain(items).push(this.#offset());
      }
      if (items.length > 0) yield items;
    }
  }

  /** Adds the catch-all publication to a session that had to begin without it. */
  async useCatchAll(): Promise<void> {
    if (this.#hasCatchAll || this.#position.changes > 0) return;
    this.#avoidsCatchAll = false;
    await this.disconnect();
  }

  /**
   * Returns the next messages in reverse order. The server refuses the catch-all for changes older than itself, and
   * beside a column list. It describes the tables again after any change of a publication, such as a new row filter.
   */
  async #next(): Promise<Message[]> {
    try {
      const messages = (await this.#batches.next()).value;
      const mustCheck = this.#hasCatchAll && messages.some(({ kind }) => kind === 'relation');
      if (!mustCheck || (await readPublication(this.#capture))?.catchAll === 'used') return messages.reverse();
    } catch (error) {
      const isRefused = error instanceof GapError || (error as pg.DatabaseError).code === featureNotSupported;
      if (!this.#hasCatchAll || !isRefused) throw error;
    }
    this.#hasCatchAll = false;
    this.#avoidsCatchAll = true;
    this.#capture.isSurveyDue = true;
    await this.disconnect();
    return [];
  }

  /** Frees the server's WAL sender. The next `read` continues from the position, as after a restart. */
  async disconnect(): Promise<void> {
    const client = this.#client;
    if (client === undefined) return;
    this.#client = undefined;
    this.#sendStatus = undefined;
    this.#transaction = undefined;
    this.#messages = [];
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
    const state = this.#roster.observe(relation, this.#position.lsn);
    const xid = this.#transaction?.xid ?? null;
    if (state) await capture.untilVisible(xid);
    const current = state && (await capture.definitionOf(id));
    const table = state ? await describeTable(capture, state, { relation, xid, current }) : null;
    this.#tables.set(id, table);
    if (table?.hasKey === false && capture.config['auto.repair'] && this.#position.lsn < this.#start.repeatsUntilLsn)
      table.state.invalidate('it has no key, and the restart may repeat its events');
  }

  #note(message: Message): void {
    if (message.kind === 'relation') {
      this.#relations.set(message.id, message);
      this.#tables.delete(message.id);
    } else if (message.kind === 'begin') {
      const { commitLsn, timeUs, xid } = message;
      this.#transaction = { timeUs, xid, snapshot: 'false', commitLsn };
      this.#lastCommit = { lsn: commitLsn, timeUs, hasCatchAll: this.#hasCatchAll };
      this.#changes = 0;
      this.#advance(commitLsn);
    } else if (message.kind === 'commit' || (message.kind === 'keepalive' && this.#transaction === undefined)) {
      // Keepalives let the slot pass the log of other tables and databases.
      this.#transaction = undefined;
      this.#advance(message.lsn);
    }
  }

  #advance(lsn: number): void {
    if (lsn > this.#position.lsn) this.#position = { lsn, changes: 0 };
  }

  async *#receive(): AsyncGenerator<Message[], never> {
    const capture = this.#capture;
    const { config, clock } = capture;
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
    const decode = (bytes: Buffer): Message => {
      if (hasGap) throw publicationGap(capture);
      return decodeMessage(bytes);
    };
    const publication = await readPublication(capture);
    const { lsn, changes, hasCatchAll = false } = this.#position;
    this.#hasCatchAll = publication?.catchAll === 'used' && !this.#avoidsCatchAll && (changes === 0 || hasCatchAll);
    if (hasCatchAll && !this.#hasCatchAll) {
      capture.log.warn({}, 'the publications have changed, so the first events of one transaction may be repeated');
      this.#position = { lsn, changes: 0 };
    }
    const names = publicationNames(capture, publication?.hasCompanion === true, this.#hasCatchAll);
    const options = `proto_version '1', publication_names ${quoteText(names)}`;
    const from = `${quoteName(config['slot.name'])} LOGICAL ${formatLsn(this.#position.lsn)}`;
    try {
      yield* copyOut(client, `START_REPLICATION SLOT ${from} (${options})`, decode);
    } catch (error) {
      throw (error as pg.DatabaseError).routine === 'get_publication_oid' ? publicationGap(capture) : error;
    }
    throw new RetriableError('the server has ended the replication');
  }
}
