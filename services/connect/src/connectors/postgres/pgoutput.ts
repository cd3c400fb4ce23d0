// PostgreSQL's streaming replication protocol, with version 1 of the messages of `pgoutput`.
// An LSN is a number, which is exact for the first 8 PiB of a server's write-ahead log.
import { isUtf8 } from 'node:buffer';
import { ConnectError } from '../../api/errors.ts';

/** The text of each column. Undefined is a large (TOAST) value that has not changed and was not sent. */
export type Tuple = (string | null | undefined)[];

export interface RelationColumn {
  /** Whether the column is part of the replica identity, which a delete contains. */
  readonly isIdentity: boolean;
  readonly name: string;
  readonly type: number;
  readonly modifier: number;
}

export interface Relation {
  readonly id: number;
  readonly schema: string;
  readonly name: string;
  /** The replica identity: `d` for the primary key, `i` for an index, `f` for the full row, or `n` for nothing. */
  readonly identity: string;
  readonly columns: readonly RelationColumn[];
  /** Whether its changes are decoded without their values. */
  readonly isDiscarded?: boolean;
}

export interface Change {
  /** Debezium's letter for a create, an update, a delete, a truncate or a row of a snapshot. */
  readonly op: 'c' | 'u' | 'd' | 't' | 'r';
  readonly lsn: number;
  readonly before?: Tuple | undefined;
  readonly after?: Tuple | undefined;
  /** Set if a later change has removed the row, so that the values which `after` lacks cannot be read. */
  readonly isRowGone?: boolean;
}

export type Message =
  | { readonly kind: 'begin'; readonly commitLsn: number; readonly timeUs: number; readonly xid: number }
  /** All transactions that committed before `lsn` have been sent. */
  | { readonly kind: 'commit' | 'keepalive'; readonly lsn: number }
  | ({ readonly kind: 'relation' } & Relation)
  | ({ readonly kind: 'change'; readonly relations: readonly number[] } & Change)
  | { readonly kind: 'other' };

/** The error that the server would have reported if it had validated the text. */
export class EncodingError extends ConnectError {
  readonly table: string;

  constructor(table: string) {
    super('invalid byte sequence for encoding "UTF8"');
    this.table = table;
  }
}

/** PostgreSQL counts time from the year 2000. */
export const epochUs = 946_684_800_000_000;

export function parseLsn(text: string): number {
  return text.split('/').reduce((high, low) => high * 2 ** 32 + Number.parseInt(low, 16), 0);
}

export function formatLsn(lsn: number): string {
  return `${Math.floor(lsn / 2 ** 32).toString(16)}/${(lsn % 2 ** 32).toString(16)}`.toUpperCase();
}

/** Encodes the status update that confirms a position and requests a keepalive. Position 0 confirms nothing. */
export function statusUpdate(confirmedLsn: number, nowMs: number): Buffer {
  const bytes = Buffer.alloc(34);
  bytes.write('r');
  for (const at of [1, 9, 17]) bytes.writeBigUInt64BE(BigInt(confirmedLsn), at);
  bytes.writeBigInt64BE(BigInt(nowMs * 1_000 - epochUs), 25);
  bytes[33] = 1;
  return bytes;
}

/** The length of an insert, update or delete up to the id of its table. */
export const rowHeadBytes = 30;
const tags = 'IUDBCRTOY';
const rowOps: Readonly<Record<string, Change['op']>> = { I: 'c', U: 'u', D: 'd' };

/** Decodes an insert, update or delete without its values. Returns undefined for any other message. */
export function decodeRowHead(bytes: Buffer): Extract<Message, { kind: 'change' }> | undefined {
  const reader = new Reader(bytes);
  if (reader.letter('kw') === 'k') return undefined;
  const lsn = reader.int64();
  reader.skip(16);
  const op = rowOps[reader.letter(tags)];
  return op && { kind: 'change', op, lsn, relations: [reader.uint32()], before: undefined, after: undefined };
}

/**
 * Decodes the content of a CopyData message. The result does not refer to the bytes. With `validatedTable`, text that
 * is not UTF-8 is an error that names this table.
 */
export function decodeMessage(bytes: Buffer, validatedTable?: string): Message {
  const reader = new Reader(bytes, validatedTable);
  const isKeepalive = reader.letter('kw') === 'k';
  const lsn = reader.int64();
  if (isKeepalive) return { kind: 'keepalive', lsn };
  reader.skip(16); // The end of the log and the time of sending.
  const tag = reader.letter(tags);
  switch (tag) {
    case 'I':
    case 'U':
    case 'D': {
      const relations = [reader.uint32()];
      const before = reader.letter(tag === 'D' ? 'KO' : 'NKO') === 'N' ? undefined : reader.tuple();
      if (tag === 'D') return { kind: 'change', op: 'd', lsn, relations, before, after: undefined };
      if (before !== undefined) reader.letter('N');
      return { kind: 'change', op: tag === 'I' ? 'c' : 'u', lsn, relations, before, after: reader.tuple() };
    }
    case 'B':
      return { kind: 'begin', commitLsn: reader.int64(), timeUs: reader.int64() + epochUs, xid: reader.uint32() };
    case 'C':
      reader.skip(9); // Flags and the start of the commit record. Its end follows.
      return { kind: 'commit', lsn: reader.int64() };
    case 'R': {
      const table = {
        id: reader.uint32(),
        schema: reader.name(),
        name: reader.name(),
        identity: reader.letter('difn'),
      };
      const columns = repeat(reader.uint16(), () => ({
        isIdentity: reader.letter('\x00\x01') === '\x01',
        name: reader.name(),
        type: reader.uint32(),
        modifier: reader.uint32() | 0,
      }));
      return { kind: 'relation', ...table, columns };
    }
    case 'T': {
      const count = reader.uint32();
      reader.skip(1); // The options of the statement.
      return { kind: 'change', op: 't', lsn, relations: repeat(count, () => reader.uint32()) };
    }
    default:
      return { kind: 'other' };
  }
}

function repeat<T>(count: number, read: () => T): T[] {
  const items: T[] = [];
  while (items.length < count) items.push(read());
  return items;
}

class Reader {
  readonly #bytes: Buffer;
  readonly #validatedTable: string | undefined;
  #at = 0;

  constructor(bytes: Buffer, validatedTable?: string) {
    this.#validatedTable = validatedTable;
    this.#bytes = bytes;
  }

  /** Returns the position of the skipped bytes. */
  skip(count: number): number {
    if (count < 0 || this.#at + count > this.#bytes.length) throw this.#malformed();
    this.#at += count;
    return this.#at - count;
  }

  letter(allowed: string): string {
    const letter = String.fromCharCode(this.#bytes[this.skip(1)] as number);
    if (!allowed.includes(letter)) throw this.#malformed();
    return letter;
  }

  uint16(): number {
    return this.#bytes.readUInt16BE(this.skip(2));
  }

  uint32(): number {
    return this.#bytes.readUInt32BE(this.skip(4));
  }

  int64(): number {
    return (this.uint32() | 0) * 2 ** 32 + this.uint32();
  }

  name(): string {
    const name = this.#text(this.#bytes.indexOf(0, this.#at) - this.#at);
    this.skip(1);
    return name;
  }

  tuple(): Tuple {
    return repeat(this.uint16(), () => {
      const form = this.letter('tnu');
      return form === 't' ? this.#text(this.uint32()) : form === 'n' ? null : undefined;
    });
  }

  #text(length: number): string {
    const start = this.skip(length);
    if (this.#validatedTable !== undefined && !isUtf8(this.#bytes.subarray(start, start + length)))
      throw new EncodingError(this.#validatedTable);
    return this.#bytes.toString('utf8', start, start + length);
  }

  #malformed(): ConnectError {
    return new ConnectError(`the server sent a replication message that is malformed at byte ${this.#at}`);
  }
}
