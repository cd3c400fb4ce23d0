import { apis, errorCodes, kafkaError, type RequestOf, type ResponseOf } from '@naru/kafka-protocol';
import { attributeBits, batchHeaderBytes, batchLayout, batchSizeAt, compressions, currentMagic } from '@naru/record';
import type { broker } from '@naru/rpc';
import type { LaterWork } from '../../traffic/request-metrics.ts';
import { closeOnError } from '../produce/close-on-error.ts';
import { produceNeeds, transactionalIdDenial } from '../produce/produce-authorization.ts';
import { type KafkaApi, type KafkaCall, kafkaApi } from './kafka-api.ts';
import type { KafkaDependencies } from './kafka-dependencies.ts';
import { type LeaderHint, nodeEndpointsOf, orNull, wireTopicId } from './wire-values.ts';

type Call = KafkaCall<RequestOf<typeof apis.produce>, ResponseOf<typeof apis.produce>>;
type PartitionResult = ResponseOf<typeof apis.produce>['topics'][number]['partitions'][number];

/**
 * Earlier versions contain message sets, which are no longer supported (KIP-724). Version 0 is still advertised,
 * because librdkafka before 2.11 otherwise disables compression. It never sends that version.
 */
const oldestVersion = 3;
/** Since this version, the leader registers the partitions of a transaction (KIP-890). */
const registeringVersion = 12;
/** Since this version, topics are identified by id. */
const topicIdVersion = 13;
/** Since this version, batches can be compressed with zstd (KIP-110). */
const zstdVersion = 7;
const zstd = compressions.indexOf('zstd');
const noBytes = new Uint8Array(0);

/** Produce 0–13. Versions below 3 are rejected for each partition. */
export function produceApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 13],
    overlappingMax: Number.POSITIVE_INFINITY,
    needs: produceNeeds,
  } as const;
  return kafkaApi(apis.produce, options, (call) => {
    new KafkaProduce(deps, call).run();
    return undefined;
  });
}

/**
 * The position of a partition in the response. `earlyError` is the error code if the partition was rejected before it
 * reached the handler.
 */
interface Slot {
  readonly topic: number;
  readonly index: number;
  readonly earlyError: number;
}

class KafkaProduce {
  readonly #deps: KafkaDependencies;
  readonly #call: Call;
  readonly #slots: Slot[] = [];

  constructor(deps: KafkaDependencies, call: Call) {
    this.#deps = deps;
    this.#call = call;
  }

  run(): void {
    const { request, caller } = this.#call;
    const requested: broker.PartitionRecords[] = [];
    const refused = this.#transactionError();
    request.topics.forEach(({ name, topicId, partitions }, topic) => {
      const topicName = this.#nameOf(name, topicId);
      for (const { index, records } of partitions) {
        const earlyError = refused || this.#errorOf(topicName, records);
        this.#slots.push({ topic, index, earlyError });
        if (earlyError !== errorCodes.NONE) continue;
        requested.push({ topic: topicName ?? '', topicId: '', partition: index, records: records ?? noBytes });
      }
    });
    const { acks, timeoutMs, transactionalId } = request;
    if (requested.length === 0) this.#finish([], undefined);
    else {
      this.#deps.produce.handle(
        { correlationId: 0, acks, timeoutMs, transactionalId: transactionalId ?? '', partitions: requested },
        caller,
        ({ partitions }, work) => this.#finish(partitions, work),
        { isKafkaClient: true, registersPartitions: this.#call.version < registeringVersion },
      );
    }
  }

  #nameOf(name: string, topicId: string): string | undefined {
    return this.#call.version >= topicIdVersion ? this.#deps.admin.publisher.image.topicNames.get(topicId) : name;
  }

  /** An error here rejects all partitions. */
  #transactionError(): number {
    const { request, caller } = this.#call;
    if (request.transactionalId === null) return errorCodes.NONE;
    return errorCodes[transactionalIdDenial(this.#deps.authorizer, caller, request.transactionalId)?.error ?? 'NONE'];
  }

  #errorOf(topicName: string | undefined, records: Uint8Array | null): number {
    const { version, request } = this.#call;
    if (topicName === undefined) return errorCodes.UNKNOWN_TOPIC_ID;
    return errorOfRecords(records ?? noBytes, version, request.transactionalId !== null);
  }

  #finish(appended: readonly broker.PartitionAppended[], work: LaterWork | undefined): void {
    const { request, respond } = this.#call;
    let next = 0;
    const { version } = this.#call;
    const results = this.#slots.map((slot) => {
      return resultOf(slot, slot.earlyError === 0 ? appended[next++] : undefined, version);
    });
    if (request.acks !== 0) {
      respond({ kind: 'response', response: this.#response(results), work });
      return;
    }
    const isEnded = closeOnError(results, (_, errorName) => {
      respond({ kind: 'close', reason: `acks=0 and ${errorName}` });
    });
    if (!isEnded) respond({ kind: 'none', work });
  }

  #response(results: readonly PartitionResult[]): ResponseOf<typeof apis.produce> {
    const { request, caller } = this.#call;
    const topics = request.topics.map(({ name, topicId }) => ({
      name,
      topicId: wireTopicId(topicId),
      partitions: [] as PartitionResult[],
    }));
    for (const [i, { topic }] of this.#slots.entries()) topics[topic]?.partitions.push(results[i] as PartitionResult);
    const hints = results.map(({ currentLeader }) => (currentLeader ?? null) as LeaderHint | null);
    return { topics, nodeEndpoints: nodeEndpointsOf(this.#deps.admin.publisher.image, hints, caller.listener) };
  }
}

/**
 * Checks the rules that are specific to Kafka's protocol: the formats and codecs of the version, a single batch per
 * partition, and a transactional id for transactional batches.
 */
function errorOfRecords(records: Uint8Array, version: number, hasTransactionalId: boolean): number {
  if (version < oldestVersion) return errorCodes.UNSUPPORTED_VERSION;
  // The handler rejects records that are not a complete batch of the current format, and explains why.
  if (records.length < batchHeaderBytes || records[batchLayout.magic] !== currentMagic) return errorCodes.NONE;
  const attributes = records[batchLayout.attributes + 1] as number;
  if ((attributes & attributeBits.compression) === zstd && version < zstdVersion) {
    return errorCodes.UNSUPPORTED_COMPRESSION_TYPE;
  }
  if ((attributes & attributeBits.transactional) !== 0 && !hasTransactionalId) return errorCodes.INVALID_TXN_STATE;
  const isOne = (batchSizeAt(records, 0) as number) >= records.length;
  return isOne ? errorCodes.NONE : errorCodes.INVALID_RECORD;
}

function resultOf(
  { index, earlyError }: Slot,
  appended: broker.PartitionAppended | undefined,
  version: number,
): PartitionResult {
  if (appended === undefined) {
    const errorCode = earlyError === errorCodes.NONE ? errorCodes.UNKNOWN_SERVER_ERROR : earlyError;
    return { index, errorCode, baseOffset: -1, errorMessage: kafkaError(errorCode).message };
  }
  const { errorCode, baseOffset, logAppendTimeMs, logStartOffset, errorMessage, leaderId, leaderEpoch } = appended;
  // The refusal names the topic, which a client that sent only its id must not learn.
  const isNameless = errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED && version >= topicIdVersion;
  const badRecords = appended.badRecords?.records ?? [];
  const currentLeader =
    errorCode === errorCodes.NOT_LEADER_OR_FOLLOWER && leaderId >= 0 ? { leaderId, leaderEpoch } : null;
  return {
    index,
    errorCode,
    baseOffset,
    logAppendTimeMs,
    logStartOffset,
    recordErrors: badRecords.map(({ index: batchIndex, message }) => ({ batchIndex, message })),
    errorMessage: isNameless ? 'The client needs Write on Topic.' : orNull(errorMessage),
    currentLeader,
  };
}
