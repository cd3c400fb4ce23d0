import { errorCodes } from '@naru/kafka-protocol';
import type { schedules } from '@naru/rpc';
import { longWorkOf } from '@naru/runtime';
import { type Refusal, refuse } from '../controller/core/refusal.ts';
import type { LogConfig } from '../log/log-config.ts';
import type { TopicImage } from '../metadata/metadata-image.ts';
import { deliveredRecord, refusalOf } from './core/delivered-record.ts';
import { clockErrorMs, firstDueMs, invalid, isSameTiming, ruleText } from './core/recurrence.ts';
import { type Schedule, type ScheduleRecord, storedBytes, type Target } from './core/stored-records.ts';
import { entryBytes, receiptBytes, type Timetable } from './core/timetable.ts';
import type { Owner } from './schedule-context.ts';
import type { ScheduleShard } from './schedule-shard.ts';

const idBytesMax = 255;
/** Records become due in any order, and a read of one record reads its whole batch. */
const batchBytes = 16 * 1024;
const outcome = { none: 0, absent: 1, found: 2 };
const notStored = refuse(
  'NOT_ENOUGH_REPLICAS_AFTER_APPEND',
  "The internal topic of scheduled records lacks in-sync replicas or disk space. 'naru doctor' shows the cause.",
);

interface Change {
  readonly index: number;
  readonly id: string;
  /** Null removes the record. */
  value: Schedule | null;
  /** The offset of the record that the change sends, as it was read. */
  readonly sent?: { readonly offset: number | undefined };
  isFound?: boolean;
  /** The time that `at` has asked for, if the waiting record keeps its own. */
  askedMs?: number;
  refusal?: Refusal | undefined;
}

/**
 * Carries out one AlterSchedules request. Each of its batches ends with a receipt of the changes so far. A repeated
 * request skips these, because it could otherwise schedule a record that has been delivered or cancelled since.
 */
export class Alteration {
  readonly #shard: ScheduleShard;
  readonly #config: LogConfig;
  readonly #target: Target;
  readonly #request: schedules.AlterSchedulesRequest;
  readonly #owner: Owner;

  constructor(shard: ScheduleShard, topic: TopicImage, request: schedules.AlterSchedulesRequest, owner: Owner) {
    this.#shard = shard;
    this.#config = shard.context.configOf(topic);
    this.#target = { topic: topic.name, topicId: topic.id };
    this.#request = request;
    this.#owner = owner;
  }

  get #table(): Timetable {
    return this.#shard.tableOf(this.#target);
  }

  async run(): Promise<schedules.ScheduleChangeResult[] | Refusal> {
    const { sender, sequence } = this.#request;
    const before = this.#table.receipts.get(sender);
    if (before !== undefined && before.sequence > sequence)
      return refuse('INVALID_REQUEST', 'The request is outdated.');
    const repeated = before?.sequence === sequence ? before : undefined;
    const timeMs = repeated?.timeMs ?? this.#timeMs();
    if (timeMs === undefined) return retry('No other node confirms the clock of the coordinator. Check their clocks.');
    const changes = await this.#prepare(timeMs);
    // Nothing waits between this check and the appends.
    const table = this.#table;
    const isOutdated = ({ id, sent }: Change): boolean =>
      sent !== undefined && sent.offset !== table.index.get(id)?.offset;
    if (table.receipts.get(sender) !== before || changes.some(isOutdated)) return retry('The records have changed.');
    const outcomes = Uint8Array.from(changes, ({ index }) => repeated?.outcomes[index] ?? outcome.none);
    for (const change of changes) {
      change.isFound = table.index.get(change.id) !== undefined;
      this.#keepTiming(change);
    }
    const open = this.#admit(changes.filter(({ index, refusal }) => outcomes[index] === outcome.none && !refusal));
    if (!this.#append(open, outcomes, timeMs) || (await this.#shard.committed()) !== 'committed') return notStored;
    const results: schedules.ScheduleChangeResult[] = [];
    const nowMs = Math.max(timeMs, this.#shard.context.time.reachedMs());
    await longWorkOf(this.#shard.context).each(changes, ({ index, value, refusal, askedMs }) => {
      const { error = 'NONE', message = '' } = (outcomes[index] === outcome.none && refusal) || {};
      const { recurrence, dueMs = 0, regularMs = dueMs } = value ?? {};
      const isAtIgnored = recurrence && askedMs !== undefined && !isSameTiming(recurrence, askedMs, regularMs, nowMs);
      const wasWaiting = outcomes[index] === outcome.found;
      results.push({ errorCode: errorCodes[error], errorMessage: message, wasWaiting, dueMs, isAtIgnored });
    });
    return results;
  }

  /** Cancellations and records for a fixed time need not wait for the clocks to agree. */
  #timeMs(): number | undefined {
    const { time, clock } = this.#shard.context;
    const isRelative = this.#request.changes.some(
      ({ schedule, sendNow }) => sendNow || (schedule?.delayMs ?? schedule?.recurrence) !== undefined,
    );
    return isRelative ? time.startMs() : Math.floor(clock.wallMs());
  }

  async #prepare(timeMs: number): Promise<Change[]> {
    const { context } = this.#shard;
    const requested = this.#request.changes;
    const entries = requested.map(({ id, sendNow }) => (sendNow ? this.#table.index.get(id) : undefined));
    const contents = await this.#shard.read(entries.filter((entry) => entry !== undefined));
    const changes: Change[] = [];
    await longWorkOf(context).each(requested.entries(), ([index, { id, schedule, sendNow }]) => {
      const entry = entries[index];
      const change: Change = { index, id, value: null, ...(sendNow && { sent: { offset: entry?.offset } }) };
      const stored = entry && contents.get(entry)?.stored;
      const made = stored ? this.#dueNow(stored) : schedule && this.#created(id, schedule, timeMs);
      if (entry && !stored) change.refusal = refuse('INVALID_RECORD', 'The stored record was damaged.');
      else if (made && 'error' in made) change.refusal = made;
      else if (made)
        Object.assign(change, { value: made, refusal: refusalOf(deliveredRecord(id, made), this.#config) });
      changes.push(change);
    });
    return changes;
  }

  #created(id: string, schedule: schedules.NewSchedule, timeMs: number): Schedule | Refusal {
    const { partition, content, recurrence, delayMs = 0, atMs = timeMs + delayMs } = schedule;
    if (id === '' || Buffer.byteLength(id) > idBytesMax) return invalid(`An id must have 1 to ${idBytesMax} bytes.`);
    if (content === undefined) return invalid('A schedule needs a record.');
    const dueMs = firstDueMs(schedule, timeMs);
    if (typeof dueMs !== 'number') return dueMs;
    // A start that means "now" is as wrong as the clock, so only a later one limits a correction.
    const timing = recurrence && { computedMs: timeMs, startMs: atMs > timeMs + clockErrorMs ? atMs : undefined };
    return { partition, dueMs, content, recurrence, owner: this.#owner, failure: '', ...timing };
  }

  /** A repeating record gets an additional occurrence and keeps its owner. Any other is sent in the caller's name. */
  #dueNow(stored: Schedule): Schedule {
    const dueMs = Math.min(stored.dueMs, this.#shard.context.time.reachedMs());
    const due = { ...stored, dueMs, failure: '', expiresMs: undefined };
    return stored.recurrence ? { ...due, regularMs: stored.regularMs ?? stored.dueMs } : { ...due, owner: this.#owner };
  }

  /** A declaration of the same rule replaces only the contents, so it neither shifts nor repeats an occurrence. */
  #keepTiming(change: Change): void {
    const { index, id, value, sent } = change;
    const { reschedule, atMs } = this.#request.changes[index]?.schedule ?? {};
    if (sent !== undefined || value?.recurrence === undefined || reschedule) return;
    const { text, ...timing } = this.#table.rules.get(id) ?? {};
    if (text !== ruleText(value.recurrence)) return;
    if (atMs !== undefined) change.askedMs = value.dueMs;
    change.value = { ...value, ...timing };
  }

  /** Charges the quota and the budget of memory. A change of a waiting record is refused only a new rule. */
  #admit(changes: readonly Change[]): readonly Change[] {
    const { memory, quotas } = this.#shard.context;
    const { receipts, rules, topic } = this.#table;
    const sum = (bytesOf: (change: Change) => number): number => changes.reduce((all, one) => all + bytesOf(one), 0);
    quotas.produce.use(
      this.#owner,
      sum(({ id, value }) => (value ? storedBytes(this.#target, id, value) : id.length)),
    );
    const addedBy = ({ id, value, isFound }: Change): number =>
      value ? Math.max(0, entryBytes(id, !!value.recurrence) - (isFound ? entryBytes(id, rules.has(id)) : 0)) : 0;
    const bytes = {
      'scheduled-records': sum(addedBy) + (receipts.has(this.#request.sender) ? 0 : receiptBytes(changes.length)),
    };
    const reason = memory.admit(this.#owner, { resource: topic, partition: this.#shard.partition, bytes });
    if (reason === undefined) return changes;
    for (const change of changes)
      if (!change.isFound || addedBy(change) > 0) change.refusal = refuse('THROTTLING_QUOTA_EXCEEDED', reason);
    return changes.filter(({ refusal }) => refusal === undefined);
  }

  /** The records of a partition are stored together, because they are read together. */
  #append(changes: readonly Change[], outcomes: Uint8Array, timeMs: number): boolean {
    const { sender, sequence } = this.#request;
    const target = this.#table;
    const sorted = changes.toSorted((a, b) => (a.value?.partition ?? -1) - (b.value?.partition ?? -1));
    const records: ScheduleRecord[] = [];
    let bytes = 0;
    for (const [i, { index, id, value, isFound }] of sorted.entries()) {
      outcomes[index] = isFound ? outcome.found : outcome.absent;
      if (isFound || value !== null) records.push({ kind: 'schedule', target, name: id, value });
      bytes += value === null ? id.length : storedBytes(target, id, value);
      if (bytes < batchBytes && i < sorted.length - 1) continue;
      records.push({ kind: 'receipt', target, name: sender, value: { sequence, timeMs, outcomes } });
      if (!this.#shard.append(records.splice(0))) return false;
      bytes = 0;
    }
    const nowMs = this.#shard.context.time.reachedMs();
    for (const each of new Set(changes.flatMap(({ value }) => value?.partition ?? [])))
      this.#shard.wake(target, each, nowMs);
    return true;
  }
}

function retry(message: string): Refusal {
  return refuse('COORDINATOR_LOAD_IN_PROGRESS', message);
}
