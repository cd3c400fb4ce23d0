import { errorCodes } from '@naru/kafka-protocol';
import { topicNameLengthMax } from '../../../controller/core/topic-name.ts';
import type { Holding } from '../../../memory/holding.ts';
import { itemBytes, sumOf } from '../../../memory/sizes.ts';

/** Kafka's max.incremental.fetch.session.cache.slots and min.incremental.fetch.session.eviction.ms. */
const sessionsMax = 1_000;
const evictionMsMin = 120_000;
/** Maximum number of partitions in all sessions together. */
const partitionsMax = 200_000;

const noSession = 0;
/**
 * Session epochs with a special meaning (KIP-227). The initial epoch requests a new session. The final epoch requests
 * no session, or closes the existing session.
 */
const initialEpoch = 0;
const finalEpoch = -1;
const idMax = 0x7fffffff;

/** A partition in a session: the client's position, and the offsets in the last response. */
export interface SessionPartition {
  /** Unique within a session. */
  readonly key: string;
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  currentLeaderEpoch: number;
  fetchOffset: number;
  lastFetchedEpoch: number;
  partitionMaxBytes: number;
  highWatermark: number;
  logStartOffset: number;
}

interface RequestedTopic {
  readonly topic: string;
  readonly topicId: string;
  readonly partitions: readonly Pick<
    SessionPartition,
    'partition' | 'currentLeaderEpoch' | 'fetchOffset' | 'lastFetchedEpoch' | 'partitionMaxBytes'
  >[];
}

interface SessionRequest {
  readonly sessionId: number;
  readonly sessionEpoch: number;
  readonly topics: readonly RequestedTopic[];
  readonly forgottenTopics: readonly {
    readonly topic: string;
    readonly topicId: string;
    readonly partitions: readonly number[];
  }[];
}

/** The partitions that a request fetches, in order, and its session. */
export interface FetchPlan {
  readonly kind: 'fetch';
  readonly partitions: readonly SessionPartition[];
  /** The partitions that an incremental request has added or changed, and those that it has removed. */
  readonly changed: readonly SessionPartition[];
  readonly forgotten: readonly SessionPartition[];
  readonly session: KafkaFetchSession | undefined;
  /** The response contains only partitions that have changed. */
  readonly isIncremental: boolean;
}

/**
 * A fetch session of Kafka's protocol (KIP-227): the partitions that a client fetches, so that it does not have to send
 * the list with every request. Sessions of gRPC streams are in `requests/fetch/fetch-stream-session.ts`.
 */
export class KafkaFetchSession {
  readonly id: number;
  readonly usesTopicIds: boolean;
  /** Expected epoch of the next request. */
  epoch = 1;
  lastUsedMs: number;
  readonly partitions = new Map<string, SessionPartition>();
  memory: Holding | undefined;

  constructor(id: number, usesTopicIds: boolean, nowMs: number) {
    this.id = id;
    this.usesTopicIds = usesTopicIds;
    this.lastUsedMs = nowMs;
  }

  /**
   * Stores the offsets that are sent to the client, and returns whether an incremental response must contain the
   * partition. Partitions with records move to the end of the list, so that other partitions come first in the next
   * response.
   */
  update(partition: SessionPartition, status: PartitionStatus): boolean {
    const isChanged =
      endsRead(status) ||
      status.highWatermark !== partition.highWatermark ||
      status.logStartOffset !== partition.logStartOffset;
    // After an error, the next successful response must contain the partition.
    const isFailed = status.errorCode !== errorCodes.NONE;
    partition.highWatermark = isFailed ? -1 : status.highWatermark;
    partition.logStartOffset = isFailed ? -1 : status.logStartOffset;
    const { key } = partition;
    if (status.hasRecords && this.partitions.get(key) === partition) {
      this.partitions.delete(key);
      this.partitions.set(key, partition);
    }
    return isChanged;
  }
}

export interface PartitionStatus {
  readonly errorCode: number;
  readonly hasRecords: boolean;
  readonly isDiverging: boolean;
  readonly isRedirected?: boolean;
  readonly highWatermark: number;
  readonly logStartOffset: number;
}

/** Whether the result is more than a report of offsets. `FetchStreamSession` removes such a partition. */
export function endsRead({ errorCode, hasRecords, isDiverging, isRedirected = false }: PartitionStatus): boolean {
  return errorCode !== errorCodes.NONE || hasRecords || isDiverging || isRedirected;
}

/**
 * The fetch sessions (KIP-227) of all clients of this broker. Their number is bounded. While all sessions are in use,
 * further clients receive no session and send full requests.
 */
export class KafkaFetchSessions {
  readonly #nowMs: () => number;
  readonly #randomInt: (maxExclusive: number) => number;
  /** In the order of their last use, the oldest first. */
  readonly #sessions = new Map<number, KafkaFetchSession>();
  #partitionsCount = 0;

  constructor(nowMs: () => number, randomInt: (maxExclusive: number) => number) {
    this.#nowMs = nowMs;
    this.#randomInt = randomInt;
  }

  get count(): number {
    return this.#sessions.size;
  }

  /** Frees the sessions of clients that have left. A client that returns sends a full request. */
  removeIdle(): void {
    for (const session of this.#sessions.values()) {
      if (this.#nowMs() - session.lastUsedMs < evictionMsMin) return;
      this.#remove(session.id);
    }
  }

  /** Returns the partitions to fetch, or the error code that rejects the request. A new session takes `memory`. */
  plan(
    request: SessionRequest,
    usesTopicIds: boolean,
    memory?: Holding,
  ): FetchPlan | { readonly kind: 'refused'; readonly errorCode: number } {
    const { sessionId, sessionEpoch } = request;
    // No topic has such a name, and a session would keep a copy of it for each partition.
    const mayKeep = request.topics.every(({ topic }) => topic.length <= topicNameLengthMax);
    if (!mayKeep) this.#remove(sessionId);
    if (sessionEpoch === finalEpoch || sessionEpoch === initialEpoch) {
      this.#remove(sessionId);
      const partitions = partitionsOf(request.topics);
      const session =
        sessionEpoch === initialEpoch && mayKeep ? this.#open(partitions, usesTopicIds, memory) : undefined;
      return { kind: 'fetch', partitions, changed: [], forgotten: [], session, isIncremental: false };
    }
    const session = this.#sessions.get(sessionId);
    if (session === undefined) {
      const code = sessionId === noSession ? 'INVALID_FETCH_SESSION_EPOCH' : 'FETCH_SESSION_ID_NOT_FOUND';
      return { kind: 'refused', errorCode: errorCodes[code] };
    }
    if (session.usesTopicIds !== usesTopicIds) return { kind: 'refused', errorCode: fetchSessionTopicIdError };
    if (session.epoch !== sessionEpoch) {
      return { kind: 'refused', errorCode: errorCodes.INVALID_FETCH_SESSION_EPOCH };
    }
    const { changed, forgotten } = this.#update(session, request);
    const partitions = [...session.partitions.values()];
    return { kind: 'fetch', partitions, changed, forgotten, session, isIncremental: true };
  }

  #open(
    partitions: readonly SessionPartition[],
    usesTopicIds: boolean,
    memory?: Holding,
  ): KafkaFetchSession | undefined {
    // A session without partitions would save the client nothing.
    if (partitions.length === 0 || !this.#makeRoom(partitions.length)) return undefined;
    if (memory?.resize(sumOf(partitions, bytesOfPartition)) !== undefined) return undefined;
    let id: number;
    do id = 1 + this.#randomInt(idMax);
    while (this.#sessions.has(id));
    const session = new KafkaFetchSession(id, usesTopicIds, this.#nowMs());
    session.memory = memory;
    for (const partition of partitions) session.partitions.set(partition.key, partition);
    this.#partitionsCount += session.partitions.size;
    this.#sessions.set(id, session);
    return session;
  }

  #makeRoom(partitions: number): boolean {
    if (partitions > partitionsMax) return false;
    const nowMs = this.#nowMs();
    for (const session of this.#sessions.values()) {
      if (this.#sessions.size < sessionsMax && this.#partitionsCount + partitions <= partitionsMax) return true;
      if (nowMs - session.lastUsedMs < evictionMsMin) return false;
      this.#remove(session.id);
    }
    return true;
  }

  #update(
    session: KafkaFetchSession,
    { topics, forgottenTopics }: SessionRequest,
  ): Pick<FetchPlan, 'changed' | 'forgotten'> {
    const before = session.partitions.size;
    let bytes = session.memory?.bytes ?? 0;
    const changed: SessionPartition[] = [];
    const forgotten: SessionPartition[] = [];
    for (const requested of partitionsOf(topics)) {
      const known = session.partitions.get(requested.key);
      changed.push(known ?? requested);
      if (known === undefined) {
        session.partitions.set(requested.key, requested);
        bytes += bytesOfPartition(requested);
      } else {
        const { fetchOffset, currentLeaderEpoch, lastFetchedEpoch, partitionMaxBytes } = requested;
        Object.assign(known, { fetchOffset, currentLeaderEpoch, lastFetchedEpoch, partitionMaxBytes });
      }
    }
    for (const { topic, topicId, partitions } of forgottenTopics) {
      for (const partition of partitions) {
        const known = session.partitions.get(keyOf({ topic, topicId, partition }));
        if (known === undefined) continue;
        session.partitions.delete(known.key);
        forgotten.push(known);
      }
    }
    this.#partitionsCount += session.partitions.size - before;
    session.epoch = session.epoch === idMax ? 1 : session.epoch + 1;
    session.lastUsedMs = this.#nowMs();
    this.#sessions.delete(session.id);
    this.#sessions.set(session.id, session);
    const isRefused = session.memory?.resize(bytes - sumOf(forgotten, bytesOfPartition)) !== undefined;
    // This request is still served, but the next request fails with FETCH_SESSION_ID_NOT_FOUND.
    if (isRefused || this.#partitionsCount > partitionsMax) this.#remove(session.id);
    return { changed, forgotten };
  }

  #remove(id: number): void {
    const session = this.#sessions.get(id);
    if (session === undefined) return;
    this.#sessions.delete(id);
    session.memory?.resize(0);
    this.#partitionsCount -= session.partitions.size;
  }
}

/**
 * FETCH_SESSION_TOPIC_ID_ERROR: a session uses either topic names or topic ids. The code is not in the table of error
 * codes, because only Kafka clients can receive it.
 */
const fetchSessionTopicIdError = 106;

function bytesOfPartition({ key }: SessionPartition): number {
  return itemBytes.cachedPartition + key.length;
}

function keyOf({ topic, topicId, partition }: Pick<SessionPartition, 'topic' | 'topicId' | 'partition'>): string {
  return `${topic}\n${topicId}\n${partition}`;
}

function partitionsOf(topics: readonly RequestedTopic[]): SessionPartition[] {
  return topics.flatMap(({ topic, topicId, partitions }) =>
    partitions.map(({ partition, currentLeaderEpoch, fetchOffset, lastFetchedEpoch, partitionMaxBytes }) => ({
      key: keyOf({ topic, topicId, partition }),
      topic,
      topicId,
      partition,
      currentLeaderEpoch,
      fetchOffset,
      lastFetchedEpoch,
      partitionMaxBytes,
      // No broker returns -1 here, so the first response contains everything.
      highWatermark: -1,
      logStartOffset: -1,
    })),
  );
}
