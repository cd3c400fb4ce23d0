import { randomUUID } from 'node:crypto';
import type { TopicPartition } from '@naru/client';
import type { SinkContext } from '../../api/connector.ts';
import { ConnectError, RetriableError } from '../../api/errors.ts';
import { type Claim, FencedError, type Grant, type KeyedHost } from '../../api/keyed-sink.ts';
import { partitionKey } from '../../api/partition-key.ts';
import type { TopicOffset } from '../../api/record.ts';
import type { Connection } from './connection.ts';

export type Command = [name: string, argv: (Buffer | string | number)[]];

const prefix = 'naru-connect:';

interface Entry extends TopicOffset {
  readonly key: string;
  readonly lineage: string;
  offset: bigint;
}

/**
 * Stores the owner and the next offset of each partition in a key. A transaction watches these keys, so the server
 * discards it if another task has claimed a partition, however late it arrives.
 */
export class Fence {
  readonly #connection: Connection;
  readonly #owner = randomUUID();
  readonly #claimed = new Map<string, Entry>();
  readonly #context: SinkContext<unknown>;
  /** The keys of new lineages that are not written yet. A repeated claim is no longer marked as new. */
  readonly #unwritten = new Set<string>();

  constructor(connection: Connection, context: SinkContext<unknown>) {
    this.#context = context;
    this.#connection = connection;
  }

  async claim(claims: readonly Claim[], host: KeyedHost): Promise<Grant[]> {
    const entries = claims.map(({ topic, topicId = '', partition, lineage, offset }) => ({
      key: `${prefix}${host.group}:${topic}:${topicId}:${partition}`,
      ...{ topic, partition, lineage, offset },
    }));
    for (const [i, { isNew }] of claims.entries()) if (isNew) this.#unwritten.add(entries[i]!.key);
    // A wrong password is not a missing permission.
    await this.#connection.run(async () => {});
    try {
      await this.#findLost(entries.filter(({ key }) => !this.#unwritten.has(key)));
      const replies = await this.#watching(entries, (stored) =>
        entries.map((entry, i) => {
          const [, lineage, offset] = /^\S+ (\S+) (\d+)$/.exec(stored[i] ?? '') ?? [];
          if (lineage === entry.lineage) entry.offset = BigInt(offset!);
          return ['set', [entry.key, this.#textOf(entry)]];
        }),
      );
      if (replies === undefined) throw new RetriableError('another task is still writing');
    } catch (error) {
      if (error instanceof RetriableError || !(error instanceof ConnectError)) throw error;
      throw new ConnectError(
        `Redis cannot reject the late writes of a replaced task (${error.message}): allow its user WATCH, GET and ` +
          `SET on the keys ${prefix}*, or accept such writes with fencing.enabled=false`,
      );
    }
    for (const { key } of entries) this.#unwritten.delete(key);
    for (const [i, claim] of claims.entries()) this.#claimed.set(partitionKey(claim), entries[i]!);
    return entries.map(({ offset }) => ({ offset }));
  }

  /** Notices an emptied server while no records arrive. */
  async check(): Promise<void> {
    await this.#findLost([...this.#claimed.values()]);
  }

  release(partitions: readonly TopicPartition[]): void {
    for (const one of partitions) this.#claimed.delete(partitionKey(one));
  }

  /** Runs the commands and stores the offsets in one transaction, and returns the replies. */
  async write(commands: readonly Command[], ends: readonly TopicOffset[]): Promise<unknown[]> {
    const fenced = ends.filter((end) => this.#claimed.has(partitionKey(end)));
    const entries = fenced.map((end) => this.#claimed.get(partitionKey(end))!);
    const advances = entries.map(
      (entry, i): Command => ['set', [entry.key, this.#textOf({ ...entry, offset: fenced[i]!.offset })]],
    );
    const replies = await this.#watching(entries, (stored) =>
      entries.every((entry, i) => stored[i] === this.#textOf(entry)) ? [...commands, ...advances] : undefined,
    );
    if (replies === undefined) throw new FencedError(fenced);
    for (const [i, entry] of entries.entries()) entry.offset = fenced[i]!.offset;
    return replies;
  }

  /** The key of a partition never expires, so a server that has lost it has probably lost the records too. */
  async #findLost(entries: readonly Entry[]): Promise<void> {
    const used = entries.filter(({ offset }) => offset > 0n);
    if (used.length === 0) return;
    const stored = await this.#connection.run((redis) => Promise.all(used.map(({ key }) => redis.get(key))));
    const lost = used.filter((_, i) => stored[i] === null);
    for (const { topic, partition, offset } of lost)
      this.#context.warnings?.reportGap({
        id: 'emptied',
        message: 'Redis no longer has the offset of this sink, so it was probably emptied and lacks earlier records',
        place: `before offset ${offset} of ${topic}-${partition}`,
        steps: [{ kind: 'manual', text: 'To write all records again, stop the connector and reset its offsets.' }],
      });
    // The claim writes the key again, after which a restart would find nothing.
    if (lost.length > 0) await this.#context.errors.flush();
  }

  /** Returns undefined if there are no commands for the stored values, or if one of these has changed since. */
  #watching(
    entries: readonly { readonly key: string }[],
    commandsFor: (stored: readonly (string | null)[]) => readonly Command[] | undefined,
  ): Promise<unknown[] | undefined> {
    const keys = entries.map(({ key }) => key);
    return this.#connection.run(async (redis) => {
      const [, ...stored] = await Promise.all([
        keys.length > 0 && redis.watch(keys),
        ...keys.map((key) => redis.get(key)),
      ]);
      const commands = commandsFor(stored);
      // An empty transaction also ends the watch.
      const replies = await (commands ?? []).reduce((multi, command) => multi.call(...command), redis.multi()).exec();
      // Redis accepts any bytes, so a refusal is caused by its state, such as a key of another type.
      const refusal = replies?.find(([error]) => error)?.[0];
      if (refusal) {
        // The other commands have taken effect. Without its stored offset, a partition continues at the group's.
        for (const key of keys) await redis.set(key, '');
        throw refusal;
      }
      return commands && replies?.map(([, reply]) => reply);
    });
  }

  #textOf({ lineage, offset }: { readonly lineage: string; readonly offset: bigint }): string {
    return `${this.#owner} ${lineage} ${offset}`;
  }
}
