import { errorCodes, kafkaError } from '@naru/kafka-protocol';
import { batchesOf, validateBatch } from '@naru/record';
import { peerMethods, RpcError, type shareState } from '@naru/rpc';
import type { Clock } from '@naru/runtime';
import { TaskMemory, WorkerError, type Workers } from '@naru/runtime/workers';
import { isCompacted, type LogConfig } from '../../log/log-config.ts';
import { StorageError } from '../../log/log-errors.ts';
import type { TopicImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { noLeader } from '../../metadata/partition-state.ts';
import type { AckOutcome } from '../../replication/ack-queue.ts';
import { codeOf } from '../../replication/error-codes.ts';
import type { Partition } from '../../replication/partition.ts';
import type { PeerChannels } from '../../replication/peer-channels.ts';
import type { ReplicaLookup } from '../../replication/replica-lookup.ts';
import { copyLettersTask, type DeadLetterCause, type Letter, originLetter, removedRecord } from './letter-format.ts';

export interface DeadRange {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly deliveryCount: number;
  readonly cause: DeadLetterCause;
}

export interface DeadLetterWriterOptions {
  readonly brokerId: number;
  readonly publisher: MetadataPublisher;
  readonly replicas: ReplicaLookup;
  readonly peers: PeerChannels;
  readonly workers: Workers;
  readonly clock: Clock;
  readonly decodedBytesMax: number;
  readonly topicPrefix: () => string;
  readonly settingsOf: (groupId: string) => { readonly deadLetterTopic: string; readonly copiesRecord: boolean };
  readonly configOf: (topic: TopicImage) => LogConfig;
  /** Creates the topic if the broker's settings allow it. Returns the reason of a failed attempt. */
  readonly createTopic: (name: string) => Promise<string | undefined>;
}

/** The letters cannot be written now. The message is for the operator. */
class DeadLetterError extends Error {}

const callTimeoutMs = 10_000;
const appendBytesMax = 1024 * 1024;

/** Writes the dead letters of the share partitions that this broker leads, with `acks=all` (Q5). */
export class DeadLetterWriter {
  readonly #options: DeadLetterWriterOptions;

  constructor(options: DeadLetterWriterOptions) {
    this.#options = options;
  }

  /** Returns undefined when all letters are committed, and otherwise the reason. A retry may duplicate letters. */
  async write(source: Partition, groupId: string, ranges: readonly DeadRange[]): Promise<string | undefined> {
    const { settingsOf, configOf, clock } = this.#options;
    const { deadLetterTopic, copiesRecord } = settingsOf(groupId);
    const origin = { groupId, topic: source.topic, partition: source.index, timestampMs: clock.wallMs() };
    const letters: Letter[] = [];
    for (const { firstOffset, lastOffset, deliveryCount, cause } of ranges) {
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        letters.push({ ...origin, offset, deliveryCount, cause });
      }
    }
    try {
      const topic = await this.#topicFor(source, deadLetterTopic);
      const config = configOf(topic);
      const bytesMax = Math.min(config['max.message.bytes'], config['segment.bytes']);
      const batches = copiesRecord ? this.#copies(source, letters, bytesMax) : letters.map((one) => originLetter(one));
      for await (const bytes of concatenated(batches, Math.min(bytesMax, appendBytesMax))) {
        await this.#send(topic, source.index % topic.partitions.length, bytes);
      }
      return undefined;
    } catch (error) {
      if (![DeadLetterError, RpcError, StorageError, WorkerError].some((kind) => error instanceof kind)) throw error;
      // The readers of this text may not be allowed to describe the topic, so it has no name.
      return `the dead-letter topic cannot be written: ${(error as Error).message}`;
    }
  }

  /** The broker writes with its own permissions, so the topic must have been set aside for dead letters. */
  async #topicFor(source: Partition, name: string): Promise<TopicImage> {
    const { publisher, createTopic, configOf } = this.#options;
    const topicPrefix = this.#options.topicPrefix();
    const change = "change the group's errors.deadletterqueue.topic.name";
    const enable = 'errors.deadletterqueue.group.enable';
    if (!name.startsWith(topicPrefix)) throw new DeadLetterError(`its name must begin with ${topicPrefix}; ${change}`);
    if (name.startsWith('__')) throw new DeadLetterError(`its name must not begin with __; ${change}`);
    if (name === source.topic) throw new DeadLetterError(`the group would receive its own letters; ${change}`);
    const failure = publisher.image.topics.has(name) ? undefined : await createTopic(name);
    if (failure !== undefined) throw new DeadLetterError(`it could not be created: ${failure.replaceAll(name, '…')}`);
    const topic = publisher.image.topics.get(name);
    if (!topic || topic.markedForDeletion) throw new DeadLetterError(`it is missing; create it with ${enable}=true`);
    const config = configOf(topic);
    if (!config[enable]) throw new DeadLetterError(`it does not accept dead letters; set ${enable}=true on it`);
    if (isCompacted(config)) throw new DeadLetterError('compaction would remove letters; set cleanup.policy=delete');
    return topic;
  }

  /** Reads one batch of the source at a time, which bounds the memory. */
  async *#copies(source: Partition, all: Letter[], letterBytesMax: number): AsyncGenerator<Uint8Array> {
    const { workers, decodedBytesMax } = this.#options;
    all.sort((a, b) => a.offset - b.offset);
    while (all[0] !== undefined) {
      const { offset } = all[0];
      const read = await source.read(offset, 1);
      // Only a deletion or a later batch proves that a record is gone. A new leader's high watermark can be behind.
      if (read.kind === 'batches' ? read.firstOffset > offset : offset < source.confirmedStartOffset) {
        yield originLetter(all.shift() as Letter, removedRecord);
        continue;
      }
      if (read.kind !== 'batches' || read.sizeBytes === 0) {
        throw new DeadLetterError(`offset ${offset} of ${source.topic}-${source.index} cannot be read yet`);
      }
      const letters = all.splice(0, all.findLastIndex((letter) => letter.offset < read.nextOffset) + 1);
      const memory = new TaskMemory();
      memory.reserve(read.sizeBytes).set(Buffer.concat(read.records));
      const input = { letters, letterBytesMax, decodedBytesMax };
      const length = await workers.run(copyLettersTask, input, { memory: [memory] });
      for (const { bytes } of batchesOf(memory.bytes.subarray(0, length))) yield bytes;
    }
  }

  async #send(topic: TopicImage, partition: number, batch: Uint8Array): Promise<void> {
    const { brokerId, replicas, peers } = this.#options;
    const { leaderId } = replicas.leaderOf(topic.name, partition);
    if (leaderId === noLeader) throw new DeadLetterError(`its partition ${partition} has no leader`);
    const request = { topicId: topic.id, partition, batch };
    const hasRole = (): boolean => replicas.leaderOf(topic.name, partition).leaderId === leaderId;
    const { errorCode } = await (leaderId === brokerId
      ? this.append(request)
      : peers.call(leaderId, peerMethods.appendDeadLetters, request, callTimeoutMs, hasRole));
    if (errorCode === errorCodes.NONE) return;
    throw new DeadLetterError(`the leader of its partition ${partition} responds with ${kafkaError(errorCode).name}`);
  }

  /** Serves the peer call at the leader of the dead-letter partition. */
  readonly append = async (
    request: shareState.AppendDeadLettersRequest,
  ): Promise<shareState.AppendDeadLettersResponse> => {
    const { publisher, replicas } = this.#options;
    const { topicId, batch } = request;
    const found = replicas.find(publisher.image.topicNames.get(topicId) ?? '', topicId, request.partition);
    if (found.kind !== 'partition') return { errorCode: codeOf[found.kind] };
    if (!areValid(batch)) return { errorCode: errorCodes.CORRUPT_MESSAGE };
    const appended = found.partition.append(Buffer.from(batch), true);
    if (appended.kind !== 'appended') return { errorCode: codeOf[appended.kind] };
    const outcome = await new Promise<AckOutcome>((acknowledged) => {
      found.partition.awaitReplication(appended.endOffset, { acknowledged });
    });
    return { errorCode: outcome === 'replicated' ? errorCodes.NONE : errorCodes.NOT_ENOUGH_REPLICAS_AFTER_APPEND };
  };
}

function areValid(batches: Uint8Array): boolean {
  for (let position = 0; position < batches.length; ) {
    const validation = validateBatch(batches, position, { maxBatchBytes: batches.length, source: 'producer' });
    if (validation.kind === 'invalid') return false;
    position = validation.end;
  }
  return batches.length > 0;
}

/** Joins batches up to `bytesMax`, so that they share a round of replication. */
async function* concatenated(
  batches: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  bytesMax: number,
): AsyncGenerator<Uint8Array> {
  const pending: Uint8Array[] = [];
  let bytes = 0;
  for await (const batch of batches) {
    if (bytes > 0 && bytes + batch.length > bytesMax) {
      yield Buffer.concat(pending.splice(0));
      bytes = 0;
    }
    pending.push(batch);
    bytes += batch.length;
  }
  if (bytes > 0) yield Buffer.concat(pending);
}
