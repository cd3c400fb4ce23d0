import { groupBy, sleep } from '@naru/runtime';
import { type HasMoved, withCause } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { KafkaError, LeaderNotAvailableError, TimeoutError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import { type TopicPartition, withoutRepeats } from '../topic-partition.ts';

/** A request for several partitions of one broker. */
export interface PartitionsCall<Item, Result> {
  /** For the log. */
  readonly name: string;
  readonly deadlineMs: number;
  /** Asks this broker instead of the leaders. The errors in its response are final. */
  readonly brokerId?: number | undefined;
  /** Sends one attempt, and returns the results in the order of the items. */
  ask(brokerId: number, items: Item[], hasMoved: HasMoved): Promise<readonly Result[]>;
}

interface PartitionResult {
  readonly errorCode: number;
  readonly errorMessage?: string | undefined;
}

/** An item with its place in the results. */
interface Entry<Item> {
  readonly item: Item;
  readonly index: number;
  lastError?: KafkaError | undefined;
}

/** Far below the brokers' limit for the entries of a request. */
const partitionsPerRequest = 1_000;

/**
 * Sends one request to each leader, and returns a result or an error for each item. The partitions of each leader are
 * retried on their own until the deadline, so that one that is unavailable does not delay the others.
 */
export async function askLeaders<Item extends TopicPartition, Result extends PartitionResult>(
  cluster: Cluster,
  items: readonly Item[],
  call: PartitionsCall<Item, Result>,
): Promise<(Result | KafkaError)[]> {
  const { metadata, problems } = cluster;
  const { name, deadlineMs } = call;
  const results = new Array<Result | KafkaError>(items.length);
  const isKnown = ({ topic, partition }: Item): boolean => metadata.partition(topic, partition) !== undefined;
  const brokerOf = ({ item }: Entry<Item>): number =>
    call.brokerId ?? metadata.partition(item.topic, item.partition)?.leaderId ?? -1;

  const send = async (entries: readonly Entry<Item>[], attempt: number): Promise<void> => {
    const requests: Promise<void>[] = [];
    for (const [brokerId, own] of groupBy(entries, brokerOf))
      while (own.length > 0) requests.push(sendTo(brokerId, own.splice(0, partitionsPerRequest), attempt));
    await Promise.all(requests);
  };
  const sendTo = async (brokerId: number, entries: Entry<Item>[], attempt: number): Promise<void> => {
    const asked = entries.map(({ item }) => item);
    const answers = await attemptAt(cluster, brokerId, asked, call);
    const open = entries.filter((entry, i) => {
      const answer = answers instanceof KafkaError ? answers : (answers[i] as Result);
      const error = answer instanceof KafkaError ? answer : errorOf(answer, entry.item);
      results[entry.index] = error === undefined ? answer : withCause(error, entry.lastError);
      if (!(error instanceof TimeoutError)) entry.lastError = error;
      return error?.retriable && (call.brokerId === undefined || answers instanceof KafkaError);
    });
    if (open[0] === undefined) return;
    const error = results[open[0].index] as KafkaError;
    const pauseMs = cluster.retryPauseMs(attempt, error);
    if (cluster.nowMs() + pauseMs >= deadlineMs) return;
    problems.report(name, () => `${name} is being retried: ${error.message}`);
    metadata.requestRefresh();
    await sleep(cluster.runtime.timers, pauseMs, cluster.closing).then(() => send(open, attempt + 1), fail(open));
  };
  const fail = (entries: readonly Entry<Item>[]) => (error: unknown) => {
    if (!(error instanceof KafkaError)) throw error;
    for (const { index } of entries) results[index] = error;
  };
  const sendWhenKnown = (entry: Entry<Item>): Promise<void> =>
    metadata
      .topic(entry.item.topic, deadlineMs, { partitionsMin: entry.item.partition + 1 })
      .then(() => send([entry], 1), fail([entry]));

  for (const { topic } of items) metadata.track(topic);
  const topics = [...new Set(items.flatMap((item) => (isKnown(item) ? [] : item.topic)))];
  // The wait for each topic reports a failure.
  if (topics.length > 0) await metadata.fetch({ topics, allTopics: false }, deadlineMs).catch(() => {});
  const all = items.map((item, index): Entry<Item> => ({ item, index }));
  const known = all.filter(({ item }) => isKnown(item));
  await Promise.all([
    ...withoutRepeats(known, ({ item }) => item).map((entries) => send(entries, 1)),
    ...all.filter(({ item }) => !isKnown(item)).map(sendWhenKnown),
  ]).finally(() => problems.clear(name));
  return results;
}

async function attemptAt<Item extends TopicPartition, Result>(
  { metadata, config, runtime }: Cluster,
  brokerId: number,
  items: Item[],
  call: PartitionsCall<Item, Result>,
): Promise<readonly Result[] | KafkaError> {
  if (brokerId < 0) return new LeaderNotAvailableError('the partition has no leader', { outcome: 'definite' });
  const hasMoved = async (): Promise<boolean> => {
    await metadata.nextRefresh(runtime.clock.monotonicMs() + config['request.timeout.ms']);
    return call.brokerId === undefined && items.some((item) => metadata.hasOtherLeader(item, brokerId));
  };
  try {
    return await call.ask(brokerId, items, hasMoved);
  } catch (error) {
    if (error instanceof KafkaError) return error;
    throw error;
  }
}

function errorOf({ errorCode, errorMessage = '' }: PartitionResult, place: TopicPartition): KafkaError | undefined {
  const { topic, partition } = place;
  return errorCode === 0 ? undefined : errorFromCode(errorCode, errorMessage, { topic, partition });
}
