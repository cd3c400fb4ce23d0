import type { RecordMetadata as Metadata } from '../producer-record.ts';

/** The metadata of a written record. The class name is that of the public type, so that printed metadata show it. */
export class RecordMetadata implements Metadata {
  readonly topic: string;
  readonly partition: number;
  readonly offset: bigint;
  readonly timestamp: number;

  constructor(topic: string, partition: number, offset: bigint, timestamp: number) {
    this.topic = topic;
    this.partition = partition;
    this.offset = offset;
    this.timestamp = timestamp;
  }

  /** For `JSON.stringify`, which does not support `bigint`. */
  toJSON(): object {
    return { ...this, offset: String(this.offset) };
  }
}
