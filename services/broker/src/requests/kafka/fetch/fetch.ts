import { apis, errorCodes, type RequestOf, type ResponseOf } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import type { SingleFetch } from '../../fetch/fetch.ts';
import { fetchNeeds } from '../../fetch/fetch-stream-session.ts';
import { type KafkaApi, type KafkaCall, kafkaApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { type LeaderHint, nodeEndpointsOf } from '../wire-values.ts';
import { type FetchPlan, KafkaFetchSessions, type PartitionStatus } from './fetch-sessions.ts';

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
    const plan = sessions.plan(call.request, call.version >= topicIdVersion);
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
  /** For each partition of the plan, the error code with which it was rejected before it reached the handler. */
  readonly #earlyErrors: number[] = [];

  constructor(deps: KafkaDependencies, call: Call, plan: FetchPlan) {
    this.#deps = deps;
    this.#call = call;
    this.#plan = plan;
  }

  run(): (() => void) | undefined {
    const { request, caller, respond, share } = this.#call;
    const { quotas } = this.#deps;
    const quotaBytesMax = quotas.isActive ? quotas.fetch.windowOf(caller) : Number.POSITIVE_INFINITY;
    const maxBytes = Math.min(request.maxBytes, quotaBytesMax);
    const requested = this.#requested();
    const isRefused = requested.length < this.#plan.partitions.length;
    const fetch: SingleFetch = {
      // As in Kafka, errors and the response to a fetch without partitions are returned immediately.
      maxWaitMs: isRefused || requested.length === 0 ? 0 : request.maxWaitMs,
      minBytes: Math.min(request.minBytes, maxBytes),
      maxBytes,
      isolationLevel: request.isolationLevel,
      partitions: requested,
    };
    const done = (results: broker.PartitionFetched[]): void =>
      respond({ kind: 'response', response: this.#response(results), borrowed: results.flatMap((one) => one.records) });
    return this.#deps.fetch.handle(fetch, caller, done, share);
  }

  #requested(): broker.PartitionFetch[] {
    const { request } = this.#call;
    const requested: broker.PartitionFetch[] = [];
    // Followers fetch through the inter-broker listener. A client that claims to be a replica must not be able to join
    // the ISR (CVE-2018-1288).
    const replicaId = request.replicaState?.replicaId ?? request.replicaId;
    const replicaError = replicaId >= 0 ? errorCodes.CLUSTER_AUTHORIZATION_FAILED : errorCodes.NONE;
    for (const { topic, topicId, partitionMaxBytes, ...position } of this.#plan.partitions) {
      const name = this.#nameOf(topic, topicId);
      const code = name === undefined ? errorCodes.UNKNOWN_TOPIC_ID : replicaError;
      this.#earlyErrors.push(code);
      if (name === undefined || code !== errorCodes.NONE) continue;
      const { partition, fetchOffset, currentLeaderEpoch, lastFetchedEpoch } = position;
      requested.push({
        topic: name,
        topicId: '',
        partition,
        fetchOffset,
        currentLeaderEpoch,
        lastFetchedEpoch,
        maxBytes: partitionMaxBytes,
        clientRack: request.rackId,
      });
    }
    return requested;
  }

  #nameOf(name: string, topicId: string): string | undefined {
    return this.#call.version >= topicIdVersion ? this.#deps.admin.publisher.image.topicNames.get(topicId) : name;
  }

  #response(fetched: readonly broker.PartitionFetched[]): Response {
    const { session, isIncremental, partitions } = this.#plan;
    const { isolationLevel } = this.#call.request;
    const topics = new Map<string, { topic: string; topicId: string; partitions: PartitionResult[] }>();
    const hints: LeaderHint[] = [];
    const byName = new Map(fetched.map((one) => [`${one.topic}\n${one.partition}`, one]));
    for (const [i, requested] of partitions.entries()) {
      const earlyError = this.#earlyErrors[i] as number;
      const name = this.#nameOf(requested.topic, requested.topicId);
      const one = earlyError === errorCodes.NONE ? byName.get(`${name}\n${requested.partition}`) : undefined;
      const result = one === undefined ? refused(requested.partition, earlyError) : resultOf(one, isolationLevel);
      const isNews = session?.update(requested, statusOf(result)) ?? true;
      if (isIncremental && !isNews) continue;
      if (result.currentLeader) hints.push(result.currentLeader as LeaderHint);
      const { topic, topicId } = requested;
      const key = `${topic}\n${topicId}`;
      const group = topics.get(key) ?? { topic, topicId, partitions: [] };
      topics.set(key, group);
      group.partitions.push(result);
    }
    return {
      sessionId: session?.id ?? noSession,
      topics: [...topics.values()],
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
