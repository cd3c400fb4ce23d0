import type { Cluster } from '../cluster/cluster.ts';
import type { ProducerConfig } from '../config.ts';
import { IllegalStateError } from '../errors.ts';
import type { ProducerRecord } from '../producer-record.ts';
import { ScheduleChanges } from '../schedules/schedule-changes.ts';
import { newTopicMs } from '../schedules/schedule-link.ts';
import {
  checkId,
  type ScheduleCallOptions,
  type ScheduleOptions,
  type ScheduleResult,
  timingOf,
} from '../schedules/schedule-options.ts';
import { checkOptions, isText, mustBe } from '../usage.ts';
import type { RecordAdmission } from './record-admission.ts';
import type { TopicRoute, TopicRouter } from './topic-router.ts';

/** A producer logs each warning once. Beyond this number, it may repeat one. */
const warningsMax = 1_000;

/** Schedules records with the serializers and the partitioner of a producer. */
export class RecordScheduler<K, V> {
  readonly changes: ScheduleChanges;
  readonly #cluster: Cluster;
  readonly #config: ProducerConfig;
  readonly #admission: RecordAdmission<K, V>;
  readonly #router: TopicRouter;
  readonly #warned = new Set<string>();

  constructor(cluster: Cluster, config: ProducerConfig, admission: RecordAdmission<K, V>, router: TopicRouter) {
    this.changes = new ScheduleChanges(cluster);
    this.#cluster = cluster;
    this.#config = config;
    this.#admission = admission;
    this.#router = router;
  }

  async schedule(record: ProducerRecord<K, V>, options: ScheduleOptions): Promise<ScheduleResult> {
    const { random } = this.#cluster.runtime;
    const timing = timingOf(options);
    // The coordinator keeps every id in memory, so this one is shorter than a UUID.
    const { id = Buffer.from(random.nextBytes(12)).toString('base64url') } = options;
    const limits = this.#limitsOf(id, options);
    const outgoing = this.#admission.takeForLater(record, options);
    mustBe(record.timestamp === undefined, "a scheduled record gets the time of its delivery; remove its 'timestamp'");
    const { topic, bytesMax: bytes } = outgoing;
    const headers = outgoing.headers.map(([name, value]) => ({ name, value: value ?? undefined }));
    const content = { key: outgoing.key ?? undefined, value: outgoing.value ?? undefined, headers };
    const schedule = { ...timing, partition: outgoing.partition, content };
    const calledMs = this.#cluster.nowMs();
    const place = (route: TopicRoute): undefined => {
      if (schedule.partition < 0)
        schedule.partition = route.chooseForLater(content.key ?? null, content.value ?? null, random);
    };
    const prepare = (deadlineMs: number): Promise<void> | undefined => {
      const route = this.#router.find(topic, schedule.partition);
      return route ? place(route) : this.#awaitRoute(topic, schedule.partition, calledMs, deadlineMs).then(place);
    };
    const result = await this.changes.submit(topic, { id, schedule, sendNow: false }, { ...limits, bytes, prepare });
    const stored = { topic, partition: schedule.partition, id, dueAt: result.dueMs, replaced: result.wasWaiting };
    if (!result.isAtIgnored) return stored;
    const kept = `the repeating record ${JSON.stringify(id)} keeps its next time`;
    const warning = `${kept}, so 'at' was not applied; add 'reschedule: true' to move it`;
    if (!this.#warned.has(warning)) {
      if (this.#warned.size >= warningsMax) this.#warned.clear();
      this.#warned.add(warning);
      this.#cluster.logger.warn({ topic, id, dueAt: new Date(result.dueMs).toISOString() }, warning);
    }
    return { ...stored, timeIgnored: true, warnings: [warning] };
  }

  async cancel(topic: string, id: string, options: ScheduleCallOptions): Promise<boolean> {
    mustBe(isText(topic), "cancelScheduled takes a topic and an id: cancelScheduled('reminders', 'reminder-42')");
    checkOptions('cancelScheduled', options);
    const change = { id, schedule: undefined, sendNow: false };
    return (await this.changes.submit(topic, change, this.#limitsOf(id, options))).wasWaiting;
  }

  /** Also checks that this producer can make the call. */
  #limitsOf(id: string, { timeoutMs, signal }: ScheduleCallOptions): ScheduleCallOptions & { timeoutMs: number } {
    checkId(id);
    mustBe(!signal || typeof signal.addEventListener === 'function', "the option 'signal' takes an AbortSignal");
    if (this.#admission.isClosing) throw new IllegalStateError('the producer is closed');
    if (this.#config['transactional.id'] !== '') {
      throw new IllegalStateError(
        "scheduled records are not part of transactions; use a producer without 'transactional.id'",
      );
    }
    return { timeoutMs: timeoutMs ?? this.#config['delivery.timeout.ms'], signal };
  }

  /** Waits for an unreachable cluster, but only briefly for a missing topic. */
  async #awaitRoute(topic: string, partition: number, calledMs: number, deadlineMs: number): Promise<TopicRoute> {
    const { metadata } = this.#cluster;
    for (;;) {
      metadata.track(topic);
      await metadata.fetchWithRetries({ topics: [topic], allTopics: false }, deadlineMs);
      await metadata.topic(topic, calledMs + newTopicMs, { partitionsMin: partition + 1 });
      const route = this.#router.find(topic, partition);
      if (route !== undefined) return route;
      await metadata.nextRefresh(deadlineMs);
    }
  }
}
