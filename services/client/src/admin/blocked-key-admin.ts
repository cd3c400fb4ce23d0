import { errorCodes } from '@naru/kafka-protocol';
import { type blockedKeys, shareMethods } from '@naru/rpc';
import { groupBy, sleep } from '@naru/runtime';
import type { Cluster } from '../cluster/cluster.ts';
import { KafkaError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { checkOptions, isCount, isText, mustBe } from '../usage.ts';
import { checkGroup } from './admin-usage.ts';
import { gapsOf } from './blocked-key-gaps.ts';
import type { BlockedKey, BlockedKeyList, BlockingJob, ListBlockedKeysOptions } from './blocked-key-results.ts';
import type { TimeLimit } from './call-runner.ts';
import { readRecordsAt } from './dead-job-records.ts';
import { toError } from './group-admin.ts';
import type { ShareGroupOffset } from './group-results.ts';
import { comparePartitions, type ShareOffsetAdmin } from './share-offset-admin.ts';

/** The limit of the brokers. */
const keysMax = 100;
/** Long enough for an ordinary change of leader. A longer outage must not withhold the keys of other partitions. */
const retriesMs = 2_000;

/** The responses of the leaders so far. */
interface Survey {
  readonly groupId: string;
  readonly maxKeys: number;
  readonly coverages: Map<ShareGroupOffset, blockedKeys.KeyCoverage | KafkaError>;
  readonly keys: blockedKeys.BlockedKey[];
}

const nameOf = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`;

/** Finds the keys that hold up the most jobs of a share group, with one request to each leader. */
export class BlockedKeyAdmin {
  readonly #cluster: Cluster;
  readonly #offsets: ShareOffsetAdmin;

  constructor(cluster: Cluster, offsets: ShareOffsetAdmin) {
    this.#cluster = cluster;
    this.#offsets = offsets;
  }

  async list(groupId: string, options: ListBlockedKeysOptions, limit: TimeLimit): Promise<BlockedKeyList> {
    checkGroup("listBlockedKeys('mailers')", groupId);
    checkOptions('listBlockedKeys', options);
    const { topic, limit: maxKeys = 20, includeRecords } = options;
    mustBe(topic === undefined || isText(topic), "listBlockedKeys's option 'topic' takes the name of a topic");
    const isLimit = isCount(maxKeys) && maxKeys > 0 && maxKeys <= keysMax;
    mustBe(isLimit, `listBlockedKeys's option 'limit' must be an integer from 1 to ${keysMax}`);
    const places = await this.#offsets.select(groupId, { topic }, limit);
    const survey: Survey = { groupId, maxKeys, coverages: new Map(), keys: [] };
    // The rest of the time is for the records.
    await this.#askLeaders(survey, places, this.#cluster.nowMs() + limit.timeoutMs() / 2);
    const gaps = gapsOf(new Map(places.map((place) => [place, survey.coverages.get(place) as KafkaError])));
    const inexact = new Set(gaps.flatMap(({ partitions }) => partitions.map(nameOf)));
    const longest = survey.keys
      .sort((a, b) => b.waitingJobs - a.waitingJobs || comparePartitions(a, b) || a.offset - b.offset)
      .slice(0, maxKeys);
    const wanted = longest.filter((one) =>
      typeof includeRecords === 'function' ? includeRecords(one.topic) : includeRecords,
    );
    const read = new Map(Array.from(groupBy(wanted, nameOf), ([name, own]) => [name, this.#read(own, limit)]));
    const keys = longest.map(async (one) => keyOf(one, inexact.has(nameOf(one)), await read.get(nameOf(one))));
    const known = [...survey.coverages.values()].map((one) => (one instanceof KafkaError ? undefined : one));
    const orders = new Set(known.map((one) => one?.isOrdered));
    return {
      keys: await Promise.all(keys),
      waiting: known.reduce((sum, one) => sum + (one?.waitingJobs ?? 0), 0),
      isOrdered: orders.has(true) || (orders.has(undefined) || orders.size === 0 ? undefined : false),
      gaps,
    };
  }

  async #askLeaders(survey: Survey, places: readonly ShareGroupOffset[], deadlineMs: number): Promise<void> {
    const cluster = this.#cluster;
    const lastAttemptMs = Math.min(deadlineMs, cluster.nowMs() + retriesMs);
    for (let pending = places, attempt = 1; pending.length > 0; attempt++) {
      const topics = [...new Set(pending.map(({ topic }) => topic))];
      await cluster.metadata.fetchWithRetries({ topics, allTopics: false }, deadlineMs);
      const byLeader = groupBy(pending, (one) => cluster.metadata.partition(one.topic, one.partition)?.leaderId ?? -1);
      await Promise.all(Array.from(byLeader, ([leaderId, own]) => this.#ask(survey, leaderId, own, deadlineMs)));
      pending = pending.filter((place) => {
        const coverage = survey.coverages.get(place);
        return coverage instanceof KafkaError && coverage.retriable;
      });
      const pauseMs = cluster.retryPauseMs(attempt);
      if (pending.length === 0 || cluster.nowMs() + 2 * pauseMs >= lastAttemptMs) return;
      await sleep(cluster.runtime.timers, pauseMs);
    }
  }

  async #ask(survey: Survey, leaderId: number, places: readonly ShareGroupOffset[], deadlineMs: number): Promise<void> {
    const { groupId, maxKeys, coverages, keys } = survey;
    const request = { groupId, maxKeys, partitions: places.map(({ topic, partition }) => ({ topic, partition })) };
    try {
      if (leaderId < 0) throw errorFromCode(errorCodes.LEADER_NOT_AVAILABLE, 'the partition has no leader');
      const response = await this.#cluster.calls.sendOnce(leaderId, shareMethods.listBlockedKeys, request, deadlineMs);
      const error = toError(response);
      if (error !== undefined) throw error;
      keys.push(...response.keys);
      for (const [i, one] of response.partitions.entries())
        coverages.set(places[i] as ShareGroupOffset, toError(one) ?? one);
    } catch (error) {
      if (!(error instanceof KafkaError) || this.#cluster.connections.protocol === 'kafka') throw error;
      for (const place of places) coverages.set(place, error);
    }
  }

  /** If retention or compaction has removed a blocking record, the last waiting job still has the key. */
  async #read(keys: readonly blockedKeys.BlockedKey[], limit: TimeLimit): Promise<Records | KafkaError> {
    const { topic, partition } = keys[0] as blockedKeys.BlockedKey;
    const read = (offsets: number[]): Promise<Records> =>
      readRecordsAt(
        this.#cluster,
        { topic, partition },
        offsets.sort((a, b) => a - b),
        limit.deadlineMs(),
      );
    try {
      const found = await read(keys.map(({ offset }) => offset));
      const others = keys.filter(({ offset }) => !found.has(offset)).map(({ lastOffset }) => lastOffset);
      return new Map([...found, ...(await read(others))]);
    } catch (error) {
      if (error instanceof KafkaError) return error;
      throw error;
    }
  }
}

type Records = Awaited<ReturnType<typeof readRecordsAt>>;

function keyOf(found: blockedKeys.BlockedKey, isLowerBound: boolean, read?: Records | KafkaError): BlockedKey {
  const { topic, partition, waitingJobs: waiting, offset, lastOffset, deliveryCount, memberId, dueMs } = found;
  const [records, recordError] = read instanceof KafkaError ? [undefined, read] : [read, undefined];
  const record = records?.get(offset);
  const job = {
    offset: BigInt(offset),
    state: found.state as BlockingJob['state'],
    deliveryCount,
    memberId: memberId || undefined,
    nextAttemptAt: dueMs || undefined,
    record,
  };
  const key = (record ?? records?.get(lastOffset))?.key ?? undefined;
  return { topic, partition, key, waiting, isLowerBound, job, recordError };
}
