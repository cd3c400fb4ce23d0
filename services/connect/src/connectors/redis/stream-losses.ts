import type { Warnings } from '../../api/warnings.ts';
import type { Connection } from './connection.ts';

/** Makes ids comparable as text. */
export const rankOf = (id: unknown): string => String(id).replace(/\d+/g, (digits) => digits.padStart(20, '0'));

/**
 * Notices the entries that were trimmed before the source read them. Ids are not consecutive, so a gap is possible
 * whenever no entry up to the offset remains. Redis 7 counts the added entries, which tells whether there is one.
 */
export class StreamLosses {
  /** The number of entries that were added up to the offset, if that is known. */
  added: number | undefined;
  readonly #connection: Connection;
  readonly #stream: string;
  readonly #warnings: Warnings | undefined;
  #canCount = true;

  constructor(connection: Connection, stream: string, warnings: Warnings | undefined) {
    this.#connection = connection;
    this.#stream = stream;
    this.#warnings = warnings;
  }

  /** `ids` are those of the entries that were just read after `offset`. `isAtEnd` says that no more may follow. */
  async check(offset: string, ids: readonly string[], isAtEnd: boolean): Promise<void> {
    const stream = this.#stream;
    const isOpen =
      ids.length > 0 &&
      (await this.#connection.run((redis) => redis.xrange(stream, '-', offset, 'COUNT', 1))).length === 0;
    if (!isOpen && (this.added !== undefined || !isAtEnd)) return;
    const info = await this.#info();
    if (!isOpen) {
      if (info?.lastId === (ids.at(-1) ?? offset)) this.added = info.added - ids.length;
      return;
    }
    // The stream may have been trimmed again since the entries were read.
    const justTrimmed = ids.filter((id) => info?.firstId === undefined || rankOf(id) < rankOf(info.firstId)).length;
    const before = info && info.added - info.length - justTrimmed;
    const lost = before === undefined ? undefined : before - (this.added ?? 0);
    if (lost !== 0 && (offset !== '0-0' || this.added !== undefined)) {
      const isCounted = this.added !== undefined && lost !== undefined && lost > 0;
      this.#warnings?.reportGap({
        id: 'trimmed',
        message: `the stream was trimmed beyond the connector's offset, so entries ${isCounted ? 'are' : 'may be'} missing`,
        place: `${isCounted ? `${lost} ` : ''}between ${offset} and ${ids[0]} of ${stream}`,
        steps: [{ kind: 'manual', text: 'Keep enough entries for the longest outage of the connector.' }],
      });
    }
    this.added = before;
  }

  /** Returns undefined if the stream is missing, the server does not count, or the user may not ask. */
  async #info(): Promise<{ added: number; length: number; firstId: unknown; lastId: unknown } | undefined> {
    if (!this.#canCount) return undefined;
    const reply: unknown[] | undefined = await this.#connection.run((redis) =>
      (redis.xinfo('STREAM', this.#stream) as Promise<unknown[]>).catch((error: Error) => {
        if (error.name !== 'ReplyError') throw error;
        return /^NOPERM|unknown command/.test(error.message) ? [] : undefined;
      }),
    );
    this.#canCount = reply?.includes('entries-added') !== false;
    if (reply === undefined || !this.#canCount) return undefined;
    const field = (name: string): unknown => reply[reply.indexOf(name) + 1];
    return {
      added: Number(field('entries-added')),
      length: Number(field('length')),
      firstId: (field('first-entry') as unknown[] | null)?.[0],
      lastId: field('last-generated-id'),
    };
  }
}
