import { apis, errorCodes, type RequestOf, type ResponseOf } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import { fetchNeeds } from '../../fetch/fetch-stream-session.ts';
import { respondWithoutRecords } from '../empty-response.ts';
import { type KafkaApi, type KafkaCall, kafkaApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { type LeaderHint, nodeEndpointsOf } from '../wire-values.ts';
import {
  endsRead,
  type FetchPlan,
  KafkaFetchSessions,
  type PartitionStatus,
  type SessionPartition,
} from './fetch-sessions.ts';
import { SessionReader } from './session-reader.ts';

type Response = ResponseOf<typeof apis.fetch>;
type Call = KafkaCall<RequestOf<typeof apis.fetch>, Response>;
type PartitionResult = Response['topics'][number]['partitions'][number];

/** Since this version, topics are identified by id (KIP-516). */
const topicIdVersion = 13;
const noSession = 0;
/**
 * Maximum number of concurrent fetches on a connection. Each response can occupy `fetch.max.bytes`, whether or not the
 * client reads it.
 */
const overlappingMax = 4;

/** Fetch 4–18, with fetch sessions (KIP-227) for clients that request one. */
export function fetchApi(deps: KafkaDependencies): KafkaApi {
  const options = { versions: [4, 18], overlappingMax, needs: fetchNeeds } as const;
  const sessions = new KafkaFetchSessions(
    () => deps.admin.clock.monotonicMs(),
    (maxExclusive) => deps.admin.random.nextInt(maxExclusive),
  );
  return kafkaApi(apis.fetch, options, (call) => {
    const throttleTimeMs = deps.quotas.isActive ? deps.quotas.fetchWaitMs(call.caller) : 0;
    // A new session would be lost, because the client accepts a session only from a response that contains partitions.
    if (throttleTimeMs > 0 && call.request.sessionEpoch <= 0) {
      call.respond({ kind: 'response', response: { throttleTimeMs, errorCode: errorCodes.NONE, topics: [] } });
      return undefined;
    }
    deps.memory.caches.add(sessions);
    const plan = sessions.plan(call.request, call.version >= topicIdVersion, deps.fetch.memoryFor(call.caller));
    if (plan.kind === 'fetch' && throttleTimeMs > 0) {
      const sessionId = plan.session?.id ?? noSession;
      call.respond({
        kind: 'response',
        response: { throttleTimeMs, errorCode: errorCodes.NONE, sessionId, topics: [] },
      });
      return undefined;
    }
    if (plan.kind === 'fetch') return new KafkaFetch(deps, call, plan).run();
    call.respond({ kind: 'response', response: { errorCode: plan.errorCode, topics: [] } });
    return undefined;
  });
}

class KafkaFetch {
  readonly #deps: KafkaDependencies;
  readonly #call: Call;
  readonly #plan: FetchPlan;
  readonly #image: MetadataImage;
  readonly #reader: SessionReader;
  /** The partitions that the reader does not have yet. */
  readonly #added: readonly SessionPartition[];
  /** Until the reader responds, it has only the partitions that were rejected before they reached the reader. */
  readonly #results = new Map<SessionPartition, PartitionResult>();

  constructor(deps: KafkaDependencies, call: Call, plan: FetchPlan) {
    this.#deps = deps;
    this.#call = call;
    this.#plan = plan;
    this.#image = deps.admin.publisher.image;
    const { caller, share, request } = call;
    const { session, changed } = plan;
    // Any client can name a session, so a reader must not pass the permissions of one client to another.
    const client = [caller.principal, caller.host, caller.listener, share];
    const conditions = [...client, this.#image, request.isolationLevel, request.rackId, this.#isReplica];
    const kept = session && SessionReader.of(session, request.sessionEpoch, conditions);
    this.#reader = kept ?? new SessionReader(deps.fetch, call, session, conditions);
    this.#added =
      kept === undefined
        ? plan.partitions
        : [...new Set([...kept.served, ...changed])].filter((each) => session?.partitions.get(each.key) === each);
  }

  run(): () => void {
    const { request, caller, respond } = this.#call;
    const { quotas } = this.#deps;
    const quotaBytesMax = quotas.isActive ? quotas.fetch.windowOf(caller) : Number.POSITIVE_INFINITY;
    const maxBytes = Math.min(request.maxBytes, quotaBytesMax);
    const partitions = this.#requested();
    const fetch: broker.FetchRequest = {
      // As in Kafka, errors and the response to a fetch without partitions are returned immediately.
      maxWaitMs: this.#results.size > 0 || this.#plan.partitions.length === 0 ? 0 : request.maxWaitMs,
      minBytes: Math.min(request.minBytes, maxBytes),
      maxBytes,
      isolationLevel: request.isolationLevel,
      wantData: true,
      forgotten: this.#plan.forgotten.map((each) => ({ topic: this.#nameOf(each) ?? '', partition: each.partition })),
      partitions,
    };
    return this.#reader.fetch(fetch, (results) => {
      const [response, borrowed] = [this.#response(results), results.flatMap((one) => one.records)];
      if (borrowed.length > 0) respond({ kind: 'response', response, borrowed });
      else respondWithoutRecords(this.#deps, respond, response);
    });
  }

  /**
   * Followers fetch through the inter-broker listener. A client that claims to be a replica must not be able to join
   * the ISR (CVE-2018-1288).
   */
  get #isReplica(): boolean {
    const { request } = this.#call;
    return (request.replicaState?.replicaId ?? request.replicaId) >= 0;
  }

  #requested(): broker.PartitionFetch[] {
    const requested: broker.PartitionFetch[] = [];
    for (const added of this.#added) {
      const { partition, fetchOffset, currentLeaderEpoch, lastFetchedEpoch } = added;
      const name = this.#nameOf(added);
      if (name === undefined || this.#isReplica) {
        const error = name === undefined ? 'UNKNOWN_TOPIC_ID' : 'TOPIC_AUTHORIZATION_FAILED';
        this.#results.set(added, refused(partition, errorCodes[error]));
        continue;
      }
      this.#reader.name(name, added);
      requested.push({
        topic: name,
        topicId: '',
        partition,
        fetchOffset,
        currentLeaderEpoch,
        lastFetchedEpoch,
        maxBytes: added.partitionMaxBytes,
        clientRack: this.#call.request.rackId,
      });
    }
    return requested;
  }

  #nameOf({ topic, topicId }: SessionPartition): string | undefined {
    return this.#call.version >= topicIdVersion ? this.#image.topicNames.get(topicId) : topic;
  }

  #response(fetched: readonly broker.PartitionFetched[]): Response {
    const { session, isIncremental, partitions } = this.#plan;
    const results = this.#results;
    for (const one of fetched) {
      const requested = this.#reader.find(one.topic, one.partition) as SessionPartition;
      results.set(requested, resultOf(one, this.#call.request.isolationLevel));
    }
    const topics: { topic: string; topicId: string; partitions: PartitionResult[] }[] = [];
    const hints: LeaderHint[] = [];
    for (const requested of isIncremental ? results.keys() : partitions) {
      // A partition that the request repeats has the result of its last position.
      const last = this.#reader.find(this.#nameOf(requested) ?? '', requested.partition) ?? requested;
      const result = results.get(requested) ?? results.get(last) ?? refused(requested.partition, errorCodes.NONE);
      const status = statusOf(result);
      if (endsRead(status)) this.#reader.served.push(requested);
      const isNews = session?.update(requested, status) ?? true;
      if (isIncremental && !isNews) continue;
      if (result.currentLeader) hints.push(result.currentLeader as LeaderHint);
      const { topic, topicId } = requested;
      // As in Kafka, the response keeps the order of the request, even if that repeats a topic.
      const group = topics.at(-1);
      if (group?.topic === topic && group.topicId === topicId) group.partitions.push(result);
      else topics.push({ topic, topicId, partitions: [result] });
    }
    return {
      sessionId: session?.id ?? noSession,
      topics,
      nodeEndpoints: nodeEndpointsOf(this.#deps.admin.publisher.image, hints, this.#call.caller.listener),
    };
  }
}

function statusOf({
  errorCode,
  highWatermark,
  logStartOffset,
  divergingEpoch,
  preferredReadReplica,
  records,
}: PartitionResult): PartitionStatus {
  return {
    errorCode,
    highWatermark,
    logStartOffset: logStartOffset ?? -1,
    hasRecords: records !== null && records.length > 0,
    isDiverging: divergingEpoch !== undefined && divergingEpoch !== null,
    isRedirected: (preferredReadReplica ?? -1) >= 0,
  };
}

const noBytes = new Uint8Array(0);

function refused(partition: number, errorCode: number): PartitionResult {
  return { partition, errorCode, highWatermark: -1, records: noBytes };
}

function resultOf(fetched: broker.PartitionFetched, isolationLevel: number): PartitionResult {
  const { partition, errorCode, highWatermark, lastStableOffset, logStartOffset, leaderId, leaderEpoch } = fetched;
  const { diverging, abortedTransactions } = fetched;
  return {
    partition,
    errorCode,
    highWatermark,
    lastStableOffset,
    logStartOffset,
    divergingEpoch: diverging ?? null,
    currentLeader: errorCode !== errorCodes.NONE && leaderId >= 0 ? { leaderId, leaderEpoch } : null,
    abortedTransactions: isolationLevel === 0 ? null : abortedTransactions,
    preferredReadReplica: fetched.preferredReadReplica ?? -1,
    records: fetched.records,
  };
}
