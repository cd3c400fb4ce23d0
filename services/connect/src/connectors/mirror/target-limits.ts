import type { ConfigEntry, ConsumerRecord } from '@naru/client';
import { clientSettings } from '@naru/client/internal';
import { type Compression, codecProblem, compressions, encodeBatch } from '@naru/record';
import type { Properties } from '../../api/plugin.ts';
import { bytesOf } from '../../api/record-bytes.ts';

/** Why the target would refuse a record. */
export interface Refusal {
  readonly cause: 'no-key' | 'too-large' | 'timestamp' | 'undecodable' | 'changed';
  readonly reason: string;
  readonly remedy: string;
}

const onCopy = "add that setting to config.properties.exclude, and change it on the topic's copy";

/** The rules by which the producer and the brokers accept the records of one topic. */
export class TargetLimits {
  readonly #keepsTimestamps: boolean;
  readonly #needsKey: boolean;
  readonly #beforeMs: number;
  readonly #afterMs: number;
  readonly #batchBytesMax: number;
  readonly #recordBytesMax: number;
  readonly #producer: Properties;

  constructor(entries: readonly ConfigEntry[], producer: Properties) {
    const text = (setting: string): string | undefined => entries.find(({ name }) => name === setting)?.value;
    const limit = (setting: string): number => Number(text(setting) ?? Number.POSITIVE_INFINITY);
    const own = (name: 'max.request.size' | 'buffer.memory'): number =>
      Number(producer[name] ?? clientSettings.producer[name].default);
    this.#keepsTimestamps = text('message.timestamp.type') !== 'LogAppendTime';
    this.#needsKey = isCompacted(entries);
    this.#beforeMs = limit('message.timestamp.before.max.ms');
    this.#afterMs = limit('message.timestamp.after.max.ms');
    this.#batchBytesMax = Math.min(limit('max.message.bytes'), limit('segment.bytes'));
    this.#recordBytesMax = Math.min(own('max.request.size'), own('buffer.memory'));
    this.#producer = producer;
  }

  /** Returns how the target would change the record. */
  changeOf({ timestamp, headers }: ConsumerRecord): Refusal | undefined {
    const accept = 'set lossy.conversions=allow to accept the change';
    if (!this.#keepsTimestamps && timestamp >= 0) {
      const remedy = `set message.timestamp.type=CreateTime on the topic's copy; or ${accept}`;
      return { cause: 'changed', reason: 'the copy would replace the timestamp', remedy };
    }
    if (!headers.some(([key]) => key.includes('\ufffd'))) return undefined;
    return { cause: 'changed', reason: 'the name of a header is not UTF-8', remedy: accept };
  }

  refusalOf(record: ConsumerRecord, nowMs: number, codec: Compression): Refusal | undefined {
    if (this.#needsKey && record.key === null) {
      const remedy = `set skip.keyless.enabled=true; or to keep the record, which cleanup.policy forbids, ${onCopy}`;
      return { cause: 'no-key', reason: 'a compacted topic accepts no record without a key', remedy };
    }
    const aheadMs = record.timestamp - nowMs;
    if (this.#keepsTimestamps && record.timestamp >= 0 && (aheadMs > this.#afterMs || -aheadMs > this.#beforeMs)) {
      const setting = `message.timestamp.${aheadMs > 0 ? 'after' : 'before'}.max.ms`;
      return {
        cause: 'timestamp',
        reason: `the timestamp is outside ${setting}`,
        remedy: `to raise ${setting}, ${onCopy}`,
      };
    }
    const bytes = bytesOf(record);
    if (bytes > this.#recordBytesMax) {
      const remedy = `set producer.override.max.request.size and producer.override.buffer.memory to at least ${bytes}`;
      return { cause: 'too-large', reason: "the record exceeds the producer's limits", remedy };
    }
    if (bytes <= this.#batchBytesMax || this.#batchBytesOf(record, codec) <= this.#batchBytesMax) return undefined;
    const remedy = `set producer.override.compression.type to a stronger codec; or to raise the limit, ${onCopy}`;
    return { cause: 'too-large', reason: 'the record exceeds max.message.bytes or segment.bytes', remedy };
  }

  #batchBytesOf({ key, value, headers }: ConsumerRecord, codec: Compression): number {
    const compression = configuredCodec(this.#producer) ?? codec;
    const level = this.#producer[`compression.${compression}.level`];
    const records = [{ key, value, headers, timestampMs: 0 }];
    return encodeBatch({ compression, ...(level && { compressionLevel: Number(level) }), records }).length;
  }
}

/** The codec that the settings of the producer choose instead of the source's. */
export function configuredCodec(producer: Properties): Compression | undefined {
  const name = producer['compression.type'] ?? producer['compression.codec'];
  return compressions.find((one) => one === name?.trim());
}

/** Node 20 reads zstd, but cannot write it. */
export function writableCodec(codec: Compression): Compression {
  return codecProblem(codec) === undefined ? codec : 'gzip';
}

export function isCompacted(entries: readonly ConfigEntry[] = []): boolean {
  return entries.some(({ name, value }) => name === 'cleanup.policy' && value?.includes('compact'));
}
