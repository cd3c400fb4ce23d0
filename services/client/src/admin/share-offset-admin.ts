import { errorCodes } from '@naru/kafka-protocol';
import { shareMethods, type shares, type UnaryMethod } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import { wireOffset } from '../committed-offset.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { checkPartitions } from '../usage.ts';
import { checkGroup, checkNames } from './admin-usage.ts';
import type { TimeLimit } from './call-runner.ts';
import { type GroupAdmin, toError } from './group-admin.ts';
import type { GroupOffsetChange, GroupOffsetOutcome, ShareGroupOffset, ShareTopicOutcome } from './group-results.ts';

/** Reads and changes the progress of share groups. */
export class ShareOffsetAdmin {
  readonly #groups: GroupAdmin;

  constructor(groups: GroupAdmin) {
    this.#groups = groups;
  }

  async list(
    groupId: string,
    { partitions }: { readonly partitions?: readonly TopicPartition[] | undefined },
    limit: TimeLimit,
  ): Promise<ShareGroupOffset[]> {
    checkGroup("listShareGroupOffsets('mailers')", groupId);
    if (partitions !== undefined) checkPartitions("listShareGroupOffsets's option 'partitions'", partitions);
    const topics = [...groupBy(partitions ?? [], ({ topic }) => topic)].map(([topic, own]) => {
      return { topic, topicId: '', partitions: own.map(({ partition }) => partition) };
    });
    const results = await this.#call(shareMethods.describeShareGroupOffsets, { groupId, topics }, limit);
    return inOrderOf(partitions ?? results, results).map(progressOf);
  }

  /** Returns the selected partitions in order. A misspelled name must not look like a queue without such jobs. */
  async select(
    groupId: string,
    { topic, partition }: { readonly topic?: string | undefined; readonly partition?: number | undefined },
    limit: TimeLimit,
  ): Promise<ShareGroupOffset[]> {
    const places = (await this.list(groupId, {}, limit)).filter(
      (one) => one.topic === (topic ?? one.topic) && one.partition === (partition ?? one.partition),
    );
    if (places.length === 0) {
      const [group] = await this.#groups.describeShares([groupId], limit);
      if (group?.error !== undefined) throw group.error;
    }
    if (places.length === 0 && topic !== undefined) {
      const name = partition === undefined ? topic : `${topic}-${partition}`;
      const message = `the group ${groupId} has not read ${name}, or the client may not describe that topic`;
      throw errorFromCode(errorCodes.UNKNOWN_TOPIC_OR_PARTITION, message, { topic });
    }
    return places.sort(comparePartitions);
  }

  async alter(groupId: string, changes: readonly GroupOffsetChange[], limit: TimeLimit): Promise<GroupOffsetOutcome[]> {
    checkGroup("alterShareGroupOffsets('mailers', offsets)", groupId);
    checkPartitions("alterShareGroupOffsets('mailers', offsets)", changes, ', offset: 5n');
    const offsets = changes.map(wireOffset).map((one) => ({ ...one, startOffset: one.offset }));
    const results = await this.#call(shareMethods.alterShareGroupOffsets, { groupId, offsets }, limit);
    return inOrderOf(changes, results).map(outcomeOf);
  }

  async delete(groupId: string, topics: readonly string[], limit: TimeLimit): Promise<ShareTopicOutcome[]> {
    checkGroup("deleteShareGroupOffsets('mailers', ['mails'])", groupId);
    checkNames("deleteShareGroupOffsets('mailers', ['mails'])", topics);
    const results = await this.#call(shareMethods.deleteShareGroupOffsets, { groupId, topics: [...topics] }, limit);
    const asked = topics.map((topic) => ({ topic, partition: -1 }));
    return inOrderOf(asked, results).map((one) => ({ topic: one.topic, error: toError(one, { topic: one.topic }) }));
  }

  async #call<Request extends { readonly groupId: string }>(
    method: UnaryMethod<Request, shares.ShareGroupOffsetsResponse>,
    request: Request,
    limit: TimeLimit,
  ): Promise<shares.ShareOffsetResult[]> {
    const { response } = await this.#groups.atCoordinator(request.groupId, method, request, limit.deadlineMs());
    const error = toError(response);
    if (error !== undefined) throw error;
    return response.results;
  }
}

export function comparePartitions(a: TopicPartition, b: TopicPartition): number {
  if (a.topic === b.topic) return a.partition - b.partition;
  return a.topic < b.topic ? -1 : 1;
}

function inOrderOf(asked: readonly TopicPartition[], results: shares.ShareOffsetResult[]): shares.ShareOffsetResult[] {
  const found = new Map(results.map((one) => [`${one.topic} ${one.partition}`, one]));
  const omitted = { topicId: '', errorCode: -1, errorMessage: 'the broker returned no result', progress: undefined };
  return asked.map(({ topic, partition }) => found.get(`${topic} ${partition}`) ?? { topic, partition, ...omitted });
}

function outcomeOf({ topic, partition, ...result }: shares.ShareOffsetResult): GroupOffsetOutcome {
  return { topic, partition, error: toError(result, { topic, partition }) };
}

function progressOf(result: shares.ShareOffsetResult): ShareGroupOffset {
  const { startOffset = -1, leaderEpoch = -1, lag = -1 } = result.progress ?? {};
  const { locked = -1, delayed = 0, awaitingDeadLetter = 0, dead = 0 } = result.progress ?? {};
  const { lost, discarded = 0, evicted = 0, retryable = 0, deadLetterTopic, deadLetterProblem } = result.progress ?? {};
  const waiting = Math.max(0, lag - locked - delayed - awaitingDeadLetter);
  return {
    ...outcomeOf(result),
    startOffset: startOffset < 0 ? undefined : BigInt(startOffset),
    leaderEpoch,
    lag: lag < 0 ? undefined : BigInt(lag),
    counts: lag < 0 || locked < 0 ? undefined : { waiting, locked, delayed, awaitingDeadLetter, dead },
    ...(lost !== undefined && { unprocessed: { lost, discarded, evicted, retryable } }),
    ...(deadLetterTopic && { deadLetterTopic }),
    ...(deadLetterProblem && { deadLetterProblem }),
  };
}
