import { scheduleMethods, type schedules } from '@naru/rpc';
import { sleep } from '@naru/runtime';
import type { Cluster } from '../../cluster/cluster.ts';
import { CoordinatorNotAvailableError, KafkaError } from '../../errors.ts';
import { checkId } from '../../schedules/schedule-options.ts';
import { checkTopic, isCount, isText, mustBe } from '../../usage.ts';
import type { AdminCallOptions } from '../admin-options.ts';
import { partsOf } from '../admin-parts.ts';
import { applies, reads } from '../declared-call.ts';
import type { Outcomes } from '../outcomes.ts';
import type { ListScheduledOptions, ScheduledOutcome, ScheduledRecord, ScheduledTopic } from '../schedule-results.ts';

/** The limit of the brokers. */
const recordsPerRequest = 1_000;
const brokerTimeoutMs = 5_000;
/** After this time, other brokers have taken over the part of a silent broker, so they are asked again. */
const failoverMs = 2_100;

/** The calls of `Admin` for scheduled records. */
export abstract class ScheduleCalls {
  /** Counts the waiting, overdue and lost records of each topic that has any, and that the client may describe. */
  listScheduledTopics(options: AdminCallOptions = {}): Promise<ScheduledTopic[]> {
    const { calls, cluster } = partsOf(this);
    return calls.run(reads('listScheduledTopics'), options, (limit) => scheduledTopics(cluster, limit.deadlineMs()));
  }

  /** Lists the records that could not be delivered, and then the waiting ones by their time. */
  listScheduled(topic: string, options: ListScheduledOptions = {}): Promise<ScheduledRecord[]> {
    const { calls, scheduleChanges } = partsOf(this);
    return calls.run(reads('listScheduled'), options, async (limit) => {
      checkTopic('listScheduled', topic);
      const deadlineMs = limit.deadlineMs();
      const { id, after: last = { cursor: '' }, limit: countMax = 1_000 } = options;
      if (id !== undefined) checkId(id);
      mustBe(isCount(countMax) && countMax > 0, "listScheduled's option 'limit' must be a positive integer");
      mustBe(isText(last?.cursor), "listScheduled's option 'after' takes the last record of the previous page");
      const records: ScheduledRecord[] = [];
      let after = last.cursor;
      do {
        options.signal?.throwIfAborted();
        const request = { topic, id, after, maxRecords: Math.min(countMax - records.length, recordsPerRequest) };
        const probe = { ...request, maxRecords: 1 };
        const page = await scheduleChanges.link.call(scheduleMethods.listSchedules, request, { deadlineMs }, probe);
        records.push(...page.records.map((record) => toRecord(topic, record)));
        after = page.next;
      } while (after !== '' && records.length < countMax);
      return records;
    });
  }

  /** Removes scheduled records, with all their future occurrences. */
  cancelScheduled(topic: string, ids: readonly string[], options: AdminCallOptions = {}): Outcomes<ScheduledOutcome> {
    return change(this, 'cancelScheduled', topic, ids, options);
  }

  /** Makes records due now, also those that could not be delivered. A repeating record keeps its later occurrences. */
  sendScheduled(topic: string, ids: readonly string[], options: AdminCallOptions = {}): Outcomes<ScheduledOutcome> {
    return change(this, 'sendScheduled', topic, ids, options);
  }

  /** Ends the report of a topic's lost scheduled records. The topic may have been deleted. */
  clearScheduledLosses(topic: string, options: AdminCallOptions = {}): Promise<void> {
    const { calls, scheduleChanges } = partsOf(this);
    return calls.run(applies('clearScheduledLosses'), options, async (limit) => {
      checkTopic('clearScheduledLosses', topic);
      await scheduleChanges.link.call(
        scheduleMethods.clearScheduleLosses,
        { topic },
        { deadlineMs: limit.deadlineMs() },
      );
    });
  }
}

function change(
  admin: object,
  name: 'cancelScheduled' | 'sendScheduled',
  topic: string,
  ids: readonly string[],
  options: AdminCallOptions,
): Outcomes<ScheduledOutcome> {
  const { calls, scheduleChanges } = partsOf(admin);
  return calls.each(applies(name), options, (limit) => {
    mustBe(isText(topic) && Array.isArray(ids), `${name} takes a topic and ids: ${name}('reminders', ['reminder-42'])`);
    ids.forEach(checkId);
    const timeoutMs = limit.timeoutMs();
    options.signal?.throwIfAborted();
    const outcomeOf = async (id: string): Promise<ScheduledOutcome> => {
      try {
        const one = { id, schedule: undefined, sendNow: name === 'sendScheduled' };
        return {
          id,
          wasWaiting: (await scheduleChanges.submit(topic, one, { timeoutMs })).wasWaiting,
          error: undefined,
        };
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error;
        return { id, wasWaiting: false, error };
      }
    };
    return Promise.all(ids.map(outcomeOf));
  });
}

/** Asks all brokers until their responses cover the internal topic, so that a failover hides no topic. */
async function scheduledTopics(cluster: Cluster, deadlineMs: number): Promise<ScheduledTopic[]> {
  for (let attempt = 1; ; attempt++) {
    await cluster.metadata.fetchWithRetries({ topics: [], allTopics: false }, deadlineMs);
    const untilMs = Math.min(deadlineMs, cluster.nowMs() + (attempt === 1 ? failoverMs : brokerTimeoutMs));
    const responses: schedules.DescribeSchedulesResponse[] = [];
    const isCovered = (): boolean => {
      const { size } = new Set(responses.flatMap(({ shards }) => shards));
      return responses.length > 0 && responses.every(({ shardsCount }) => shardsCount <= size);
    };
    const isDispensable = async (): Promise<boolean> => isCovered();
    const ask = (id: number): Promise<KafkaError | undefined> =>
      cluster.calls.sendOnce(id, scheduleMethods.describeSchedules, {}, untilMs, isDispensable).then(
        (response) => void responses.push(response),
        (error: KafkaError) => error,
      );
    const errors = await Promise.all([...cluster.metadata.image.brokers.keys()].map(ask));
    if (isCovered()) {
      const byName = new Map(
        responses.flatMap(({ topics }) => topics.map((row) => [row.topic, toTopic(row)] as const)),
      );
      return [...byName.values()].sort((a, b) => (a.topic < b.topic ? -1 : 1));
    }
    // Once a broker has responded, the error of another must not suggest that nothing is scheduled.
    const error = responses.length === 0 ? errors[0] : undefined;
    const pauseMs = cluster.retryPauseMs(attempt, errors.find(Boolean));
    if (error?.retriable === false || cluster.nowMs() + pauseMs >= deadlineMs) {
      throw (
        error ?? new CoordinatorNotAvailableError("some scheduled records have no coordinator; 'naru doctor' shows why")
      );
    }
    await sleep(cluster.runtime.timers, pauseMs, cluster.closing);
  }
}

function toTopic({ nextDueMs, lastLossMs, obstacle, lossCause, ...counts }: schedules.TopicSchedules): ScheduledTopic {
  const causes = { obstacle: obstacle || undefined, lossCause: lossCause || undefined };
  return { ...counts, ...causes, nextDueAt: nextDueMs, lastLossAt: lastLossMs };
}

function toRecord(topic: string, listed: schedules.ListedSchedule): ScheduledRecord {
  const { id, partition, dueMs: dueAt, content, recurrence, failure, cursor } = listed;
  return {
    topic,
    partition,
    id,
    dueAt,
    everyMs: recurrence?.everyMs || undefined,
    cron: recurrence?.cron || undefined,
    timeZone: recurrence?.cron ? recurrence.timeZone || 'UTC' : undefined,
    key: content?.key ?? null,
    value: content?.value ?? null,
    headers: (content?.headers ?? []).map(({ name, value = null }) => [name, value]),
    failure: failure || undefined,
    cursor,
  };
}
