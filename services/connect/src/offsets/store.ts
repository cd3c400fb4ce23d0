import { ConfigError } from '@naru/config';
import type { SourceFields } from '../api/record.ts';

/** An entry of `/connectors/NAME/offsets`. A null offset deletes the entry. */
export interface ConnectorOffset {
  readonly partition: SourceFields;
  readonly offset: SourceFields | null;
}

/** A source offset with the key under which it is stored. */
export interface StoredOffset extends ConnectorOffset {
  /** `["connector",{source partition}]`, as in Kafka Connect's offsets topic. */
  readonly key: string;
}

/** Stores the offsets of all source connectors. */
export interface OffsetStore {
  /** Returns the connector's offsets, including all that any worker has written before the call. */
  read(connector: string): Promise<readonly StoredOffset[]>;
  /** Resolves when the offsets are durable. A store that workers share gives up when `session` is aborted. */
  write(offsets: readonly StoredOffset[], session?: AbortSignal): Promise<void>;
  close(): Promise<void>;
}

/** Returns the same text for equal source partitions, whichever order their fields have. */
export function identityOf(partition: SourceFields): string {
  return JSON.stringify(Object.entries(partition).sort(([a], [b]) => (a < b ? -1 : 1)));
}

export function isSourceFields(value: unknown): value is SourceFields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Throws a `ConfigError` unless the partition and the offset survive being stored as JSON. */
export function checkStorable({ partition, offset }: ConnectorOffset): void {
  const isPlain = (value: unknown): boolean =>
    value === null || ['string', 'boolean', 'undefined'].includes(typeof value) || Number.isFinite(value);
  const isFlat = (fields: unknown): boolean => isSourceFields(fields) && Object.values(fields).every(isPlain);
  if (isFlat(partition) && (offset === null || isFlat(offset))) return;
  throw new ConfigError('', 'a source partition and its offset must be objects of strings, numbers, booleans and null');
}

/** The offsets of one connector at the time when they were read. */
export class ConnectorOffsets {
  readonly #connector: string;
  readonly #stored: Map<string, StoredOffset>;

  constructor(connector: string, stored: readonly StoredOffset[]) {
    this.#connector = connector;
    this.#stored = new Map(stored.map((entry) => [identityOf(entry.partition), entry]));
  }

  /** Returns a copy, which the source may advance. */
  get(partition: SourceFields): SourceFields | undefined {
    return structuredClone(this.#stored.get(identityOf(partition))?.offset ?? undefined);
  }

  /** Makes `get` return undefined for a partition that the connector has removed. */
  remove(partition: SourceFields): void {
    const stored = this.#stored.get(identityOf(partition));
    if (stored !== undefined) this.#stored.set(identityOf(partition), { ...stored, offset: null });
  }

  /** Reuses the stored key, because a Java worker may have written the fields of the partition in another order. */
  toStored({ partition, offset }: ConnectorOffset): StoredOffset {
    checkStorable({ partition, offset });
    const key = this.#stored.get(identityOf(partition))?.key ?? JSON.stringify([this.#connector, partition]);
    return { key, partition, offset };
  }
}

/** The latest offset of each key, by connector. */
export class OffsetTable {
  readonly #connectors = new Map<string, Map<string, StoredOffset>>();

  /** A null offset deletes the key. Throws if the key or the offset has another format. */
  set(key: string, offset: unknown): void {
    const [connector, partition] = JSON.parse(key);
    if (typeof connector !== 'string' || !isSourceFields(partition) || !(offset === null || isSourceFields(offset))) {
      throw new TypeError('an entry does not consist of a connector, a source partition and a source offset');
    }
    const entries = this.#connectors.get(connector) ?? new Map<string, StoredOffset>();
    if (offset === null) entries.delete(key);
    else entries.set(key, { key, partition, offset });
    if (entries.size === 0) this.#connectors.delete(connector);
    else this.#connectors.set(connector, entries);
  }

  of(connector: string): StoredOffset[] {
    return [...(this.#connectors.get(connector)?.values() ?? [])];
  }

  all(): StoredOffset[] {
    return [...this.#connectors.keys()].flatMap((connector) => this.of(connector));
  }
}

/** Returns a function that runs `work` once at a time. Callers that arrive during a run share the next run. */
export function coalesced(work: () => Promise<void>): () => Promise<void> {
  let previous: Promise<unknown> = Promise.resolve();
  let next: Promise<void> | undefined;
  return () => {
    if (next !== undefined) return next;
    next = previous.then(() => {
      next = undefined;
      return work();
    });
    previous = next.catch(() => {});
    return next;
  };
}
