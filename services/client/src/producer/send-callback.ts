import type { KafkaError } from '../errors.ts';
import type { RecordMetadata } from '../producer-record.ts';

/**
 * Called once, with either the error or the metadata. Whatever it throws or rejects with after an error becomes an
 * uncaught exception. After a success, it is logged.
 */
export type SendCallback = (error: KafkaError | null, metadata: RecordMetadata | undefined) => void;

/** Calls the callback of a send, and never throws. @internal */
export type Notify = (callback: SendCallback | undefined, error: KafkaError | null, metadata?: RecordMetadata) => void;
