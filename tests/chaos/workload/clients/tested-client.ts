import type { SendOutcome } from '../history.ts';

export interface TestedClientOptions {
  readonly servers: string;
  readonly topic: string;
  readonly partitions: number;
  readonly isKeyed: boolean;
  readonly acks: 'all' | '1';
  readonly idempotence: boolean;
  readonly compression: 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd';
}

/** The common interface of the client libraries. The recorded history is the same for all of them. */
export interface TestedClient {
  producer(): Promise<TestedProducer>;
  /** Reads every partition from its start until `signal` is aborted. Retries after errors. */
  read(reader: number, onRecord: OnRecord, signal: AbortSignal): Promise<void>;
  close(): Promise<void>;
}

export interface TestedProducer {
  /** Sends records in the order of the calls. Calls `done` exactly once. */
  send(partition: number, value: string, done: OnSent): void;
  /** To be called when no sends are in flight. */
  close(): Promise<void>;
}

/** `offset` is -1 unless the record was acknowledged. */
export type OnSent = (outcome: SendOutcome, offset: number, error: string | undefined) => void;

export type OnRecord = (partition: number, offset: number, value: Uint8Array | null) => void;

export const deliveryTimeoutMs = 15_000;
