import type { Access } from './security/access.ts';

/** A command for a third-party client. Every record has the header h=x. */
export type Command =
  | { readonly do: 'version' }
  /** Subsequent commands use other servers, with TLS or SASL authentication. */
  | Connect
  | {
      readonly do: 'create';
      readonly topic: string;
      readonly partitions: number;
      readonly replicas: number;
      readonly configs: Readonly<Record<string, string>>;
    }
  | { readonly do: 'delete'; readonly topic: string }
  | { readonly do: 'addPartitions'; readonly topic: string; readonly count: number }
  | { readonly do: 'describeConfig'; readonly topic: string; readonly name: string }
  | { readonly do: 'alterConfig'; readonly topic: string; readonly name: string; readonly value: string }
  | {
      readonly do: 'offsets';
      readonly topic: string;
      readonly partition: number;
      /** A number is a timestamp in milliseconds. */
      readonly at: 'earliest' | 'latest' | number;
    }
  | {
      readonly do: 'produce';
      readonly topic: string;
      readonly acks: 0 | 1 | -1;
      readonly codec: Codec;
      readonly idempotent: boolean;
      readonly records: readonly KeyedRecord[];
    }
  /** Reads without a group, if the client supports that. */
  | { readonly do: 'consume'; readonly topic: string; readonly partitions: number; readonly count: number }
  /** Returns the offset of the first record that is read after a seek. */
  | { readonly do: 'seek'; readonly topic: string; readonly partition: number; readonly offset: number }
  /** Reads as a group member, from the committed offsets or the start, commits, and leaves. */
  | {
      readonly do: 'consumeInGroup';
      readonly topic: string;
      readonly group: string;
      readonly count: number;
      /** `consumer`: the coordinator assigns partitions (KIP-848). */
      readonly protocol: 'classic' | 'consumer';
    }
  /** Members of one group join and leave, over four partitions. Returns a `Membership`. */
  | {
      readonly do: 'members';
      readonly topic: string;
      readonly group: string;
      readonly protocol: 'eager' | 'cooperative' | 'consumer';
      readonly static: boolean;
    }
  | { readonly do: 'brokers' | 'listGroups' }
  | { readonly do: 'groupState' | 'deleteGroup'; readonly group: string }
  | { readonly do: 'groupOffset'; readonly group: string; readonly topic: string; readonly partition: number }
  | {
      readonly do: 'setGroupOffset';
      readonly group: string;
      readonly topic: string;
      readonly partition: number;
      readonly offset: number;
    }
  /** Returns the low watermark after the deletion. */
  | { readonly do: 'deleteRecords'; readonly topic: string; readonly partition: number; readonly before: number };

export interface Connect {
  readonly do: 'connect';
  readonly servers: string;
  readonly access: Access;
}

/** The partitions of the members at each step. */
export interface Membership {
  /** The first member while it is alone. */
  readonly alone: readonly number[];
  /** Both members. */
  readonly together: readonly [readonly number[], readonly number[]];
  /** The first member after the second has left. */
  readonly left?: readonly number[];
  /** Static members only: both, after the second was closed and reopened with the same instance id. */
  readonly returned?: readonly [readonly number[], readonly number[]];
}

export const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
export type Codec = (typeof codecs)[number];

export interface KeyedRecord {
  readonly key: string;
  readonly value: string;
}

export interface ConsumedRecord extends KeyedRecord {
  readonly partition: number;
  readonly offset: number;
  readonly headers: Readonly<Record<string, string>>;
}

export type Result =
  | { readonly value: unknown }
  | { readonly error: string }
  /** The client does not have this feature. */
  | { readonly unsupported: string };

export interface ThirdPartyClient {
  readonly name: string;
  /** Installs the client if necessary. Throws `Unavailable` if that is not possible. */
  prepare(): Promise<PreparedClient>;
}

export interface PreparedClient {
  run(servers: string, commands: readonly Command[]): Promise<readonly Result[]>;
}
