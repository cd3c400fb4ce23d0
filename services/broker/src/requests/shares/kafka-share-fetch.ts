import { apis, errorCodes, type RequestOf, type ResponseOf } from '@naru/kafka-protocol';
import type { shares } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import { invalidRequest, type ShareError } from '../../shares/core/share-rules.ts';
import { type WireError, wireError } from '../groups/group-dependencies.ts';
import { respondWithoutRecords } from '../kafka/empty-response.ts';
import { type KafkaApi, type KafkaCall, kafkaApi } from '../kafka/kafka-api.ts';
import type { KafkaDependencies } from '../kafka/kafka-dependencies.ts';
import { nodeEndpointsOf, orNull, outcomeOf } from '../kafka/wire-values.ts';
import { acknowledgementsOf } from './kafka-acknowledgements.ts';
import { type Delivery, emptyDelivery, groupNeeds, keyOf, type ShareSession, topicNeeds } from './share-session.ts';

type FetchRequest = RequestOf<typeof apis.shareFetch>;
type FetchCall = KafkaCall<FetchRequest, ResponseOf<typeof apis.shareFetch>>;
type SessionCall = KafkaCall<RequestOf<typeof apis.shareAcknowledge>, WireError>;
type Result = shares.SharePartitionResult;

const options = { versions: [1, 2], needs: [...groupNeeds, ...topicNeeds] } as const;
const openingEpoch = 0;
const closingEpoch = -1;
const epochMax = 0x7fffffff;
const acquireModes = { batchOptimized: 0, recordLimit: 1 } as const;

/** ShareFetch and ShareAcknowledge, as translations to a share session. */
export function shareFetchApis(deps: KafkaDependencies): KafkaApi[] {
  const acknowledge = kafkaApi(apis.shareAcknowledge, options, (call) => {
    const { request } = call;
    const cannotOpen = { error: 'INVALID_SHARE_SESSION_EPOCH', message: 'Only ShareFetch opens a session.' } as const;
    const session = sessionOf(deps, call, request.shareSessionEpoch === openingEpoch ? cannotOpen : undefined);
    if ('error' in session) return refuse(call, session);
    session.acknowledge(acknowledgementsOf(request), (results) => {
      call.respond({ kind: 'response', response: responseOf(deps, session, results, outcomeOf) });
    });
    if (request.shareSessionEpoch === closingEpoch) session.close(false);
    return undefined;
  });
  const fetch = kafkaApi(apis.shareFetch, options, (call) => {
    const session = sessionOf(deps, call, problemOf(call.request));
    const error = 'error' in session ? session : serveFetch(deps, call, session);
    if (error?.error !== 'SHARE_SESSION_LIMIT_REACHED') return error && refuse(call, error);
    // Kafka's clients repeat this request without a pause.
    const timer = deps.shares.leader.options.timers.after(Math.max(0, call.request.maxWaitMs), () =>
      refuse(call, error),
    );
    return () => timer.cancel();
  });
  return [fetch, acknowledge];
}

function refuse({ respond }: SessionCall, { error, message }: ShareError): undefined {
  respond({ kind: 'response', response: wireError(error, message) });
}

function problemOf(request: FetchRequest): ShareError | undefined {
  const { shareSessionEpoch, topics, isRenewAck, maxBytes, minBytes, maxRecords, maxWaitMs } = request;
  if (shareSessionEpoch === openingEpoch && topics.some((t) => t.partitions.some((p) => p.batches.length > 0))) {
    return invalidRequest('The request that opens a session cannot acknowledge records.');
  }
  if (isRenewAck && (maxBytes || minBytes || maxRecords || maxWaitMs)) {
    return invalidRequest('With IsRenewAck, MaxBytes, MinBytes, MaxRecords and MaxWaitMs must be 0.');
  }
  const isKnown = Object.values<number>(acquireModes).includes(request.shareAcquireMode);
  return isKnown ? undefined : invalidRequest(`There is no acquire mode ${request.shareAcquireMode}.`);
}

/** Opens the session, or advances its epoch. A rejected request changes nothing. */
function sessionOf(
  { shares: sessions }: KafkaDependencies,
  call: SessionCall,
  problem: ShareError | undefined,
): ShareSession | ShareError {
  const { request, caller, closeListeners } = call;
  const { groupId, memberId, shareSessionEpoch: epoch } = request;
  const member = { groupId: groupId ?? '', memberId: memberId ?? '', isWorker: false, writesDeadLetters: false };
  const readUncommitted = 'readUncommitted' in request && request.readUncommitted === true;
  const refusal = sessions.refusalOf(member, caller) ?? problem;
  const session =
    refusal ?? (epoch === openingEpoch ? sessions.open({ ...member, readUncommitted }, caller) : sessions.get(member));
  if (session !== undefined && 'error' in session) return session;
  if (session === undefined || session.isWorker) {
    return { error: 'SHARE_SESSION_NOT_FOUND', message: 'The member has no share session. Open one with epoch 0.' };
  }
  if (epoch !== openingEpoch && epoch !== closingEpoch && epoch !== session.epoch) {
    return { error: 'INVALID_SHARE_SESSION_EPOCH', message: `The epoch is ${epoch} instead of ${session.epoch}.` };
  }
  session.epoch = (epoch % epochMax) + 1;
  session.moveTo(caller, closeListeners);
  return session;
}

/** Records are acquired after the acknowledgements are replicated, so that no lock runs while its response waits. */
function serveFetch(
  deps: KafkaDependencies,
  { request, caller, share, respond }: FetchCall,
  session: ShareSession,
): ShareError | undefined {
  const { quotas } = deps;
  const named = acknowledgementsOf(request);
  const isClosing = request.shareSessionEpoch === closingEpoch;
  if (!isClosing) session.add(named);
  if (session.failure?.error === 'SHARE_SESSION_LIMIT_REACHED') return session.failure;
  for (const { topicId, partitions } of request.forgottenTopics)
    for (const partition of partitions) session.forget({ topicId, partition });
  const acks = named.filter(({ ranges, error }) => ranges.length > 0 || error !== undefined);
  session.acknowledge(acks, (acknowledged) => {
    const throttleTimeMs = quotas.isActive ? quotas.fetchWaitMs(caller) : 0;
    const send = ({ partitions, sizeBytes }: Delivery): void => {
      if (quotas.isActive) quotas.fetch.use(caller, sizeBytes);
      const listed = isClosing ? [] : named.map((partition) => session.resultOf(partition));
      const response = { ...fetchResponseOf(deps, session, [...listed, ...partitions], acknowledged), throttleTimeMs };
      const borrowed = partitions.flatMap(({ records }) => records);
      if (borrowed.length > 0) respond({ kind: 'response', response, borrowed });
      else respondWithoutRecords(deps, respond, response);
    };
    const wantsNothing = request.maxRecords <= 0 || request.maxBytes <= 0 || session.isEmpty;
    if (isClosing || throttleTimeMs > 0 || wantsNothing) return send(emptyDelivery);
    const { maxRecords, minBytes, batchSize, shareAcquireMode } = request;
    session.demand({
      maxRecords,
      minBytes,
      maxBytes: quotas.isActive ? Math.min(request.maxBytes, quotas.fetch.windowOf(caller)) : request.maxBytes,
      maxWaitMs: request.maxWaitMs,
      batchSize: shareAcquireMode === acquireModes.recordLimit ? undefined : Math.max(1, batchSize),
      held: [],
      refusesSuspect: false,
      share,
      respond: send,
    });
  });
  if (isClosing) session.close(false);
  return undefined;
}

function fetchResponseOf(
  deps: KafkaDependencies,
  session: ShareSession,
  fetched: Result[],
  acknowledged: Result[],
): ResponseOf<typeof apis.shareFetch> {
  const results = new Map(fetched.map((result) => [keyOf(result), result]));
  const acks = new Map(acknowledged.map((result) => [keyOf(result), result]));
  for (const [key, { leaderId, leaderEpoch, ...ack }] of acks) {
    const result = results.get(key) ?? session.resultOf(ack);
    results.set(key, leaderId < 0 ? result : { ...result, leaderId, leaderEpoch });
  }
  return responseOf(deps, session, [...results.values()], (result) => {
    const { errorCode = errorCodes.NONE, errorMessage = '' } = acks.get(keyOf(result)) ?? {};
    const ack = { acknowledgeErrorCode: errorCode, acknowledgeErrorMessage: orNull(errorMessage) };
    return { records: result.records, acquiredRecords: result.acquired, ...outcomeOf(result), ...ack };
  });
}

function responseOf<Fields>(
  { admin }: KafkaDependencies,
  session: ShareSession,
  results: Result[],
  fieldsOf: (result: Result) => Fields,
) {
  const responses = [...groupBy(results, ({ topicId }) => topicId)].map(([topicId, ofTopic]) => ({
    topicId,
    partitions: ofTopic.map((result) => ({
      partitionIndex: result.partition,
      currentLeader: result,
      ...fieldsOf(result),
    })),
  }));
  const nodeEndpoints = nodeEndpointsOf(admin.publisher.image, results, session.caller.listener);
  return { errorCode: errorCodes.NONE, acquisitionLockTimeoutMs: session.lockDurationMs, responses, nodeEndpoints };
}
