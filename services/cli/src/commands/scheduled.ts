import type { Admin, ScheduledOutcome, ScheduledRecord, ScheduledTopic } from '@naru/client';
import { type Command, CommandError } from '../command.ts';
import { bootstrapFlags, withClient } from '../connection.ts';
import { type FlagValues, parseFlags, remark, UsageError, wholeNumber } from '../flags.ts';
import { Output } from '../output.ts';
import { excerpt, printable, tableLines } from '../table.ts';

const flags = {
  ...bootstrapFlags,
  topic: { kind: 'value', value: 'name', doc: 'The topic of the records. Every action needs it' },
  id: { kind: 'list', value: 'id', doc: 'With list, cancel or send: the id of a record; may be repeated' },
  failed: { kind: 'switch', doc: 'Instead of --id: all records that could not be delivered and do not repeat' },
  limit: { kind: 'value', value: 'count', doc: 'With list: show at most this many records' },
  records: { kind: 'switch', doc: 'With list: also show the keys and values' },
  json: { kind: 'switch', doc: 'Print one JSON object for each topic or listed record' },
  timeout: { kind: 'value', value: 'ms', default: '60000', doc: 'The time limit for each 200 records' },
} as const;

type Values = Omit<FlagValues<typeof flags>, 'limit' | 'topic'> & { topic: string; limit: number; timeoutMs: number };

const optional = ['id', 'failed', 'limit', 'records', 'json'] as const;
const pageSize = 200;
const columns = ['ID', 'PARTITION', 'DUE', 'REPEATS', 'FAILURE'];

const actions = new Map<string, [(admin: Admin, values: Values) => Promise<number>, flags: readonly string[]]>([
  ['list', [list, optional]],
  ['cancel', [(admin, values) => change(admin, 'cancelScheduled', values), ['id', 'failed']]],
  ['send', [(admin, values) => change(admin, 'sendScheduled', values), ['id', 'failed']]],
  ['clear-losses', [clearLosses, []]],
]);

export const command: Command<typeof flags> = {
  name: 'scheduled',
  summary: 'Lists, cancels and sends scheduled records. Without an action, it counts those of each topic.',
  usage: 'naru scheduled [list|cancel|send|clear-losses] --bootstrap-server <host:port> [--topic <name>] [flags]',
  flags,
  actions: [...actions.keys()],
  positionalMax: 1,
  run: async (argv) => {
    const { values, positional } = parseFlags(flags, argv, 1);
    const [action] = positional;
    const { topic = '', id, failed } = values;
    const [perform, accepted] = actions.get(action ?? '') ?? [summarize, ['json']];
    if (action !== undefined && !actions.has(action)) {
      throw new UsageError(`the actions are list, cancel, send and clear-losses, not '${action}'`);
    }
    if (action !== undefined && topic === '') throw new UsageError(`${action} needs --topic`);
    const misplaced = optional.find((name) => (name === 'id' ? id.length : values[name]) && !accepted.includes(name));
    if (misplaced) throw new UsageError(`--${misplaced} ${action ? `does not apply to ${action}` : 'needs an action'}`);
    if (id.length > 0 ? failed : !failed && (action === 'cancel' || action === 'send')) {
      throw new UsageError(`${action} takes either --id or --failed`);
    }
    if (id.some((one) => one === '' || Buffer.byteLength(one) > 255)) throw new UsageError('--id takes 1 to 255 bytes');
    const limit = values.limit === undefined ? Number.POSITIVE_INFINITY : wholeNumber('limit', values.limit, 1);
    const timeoutMs = wholeNumber('timeout', values.timeout, 1);
    const checked = { ...values, topic, id: [...new Set(id)], limit, timeoutMs };
    return withClient(values, {}, (client) => perform(client.admin(), checked));
  },
};

async function summarize(admin: Admin, { topic: only, json, timeoutMs }: Values): Promise<number> {
  const topics = (await admin.listScheduledTopics({ timeoutMs })).filter(({ topic }) => topic === (only || topic));
  const lines = json ? topics.map((row) => JSON.stringify(row)) : summaryLines(topics);
  if (topics.length === 0) remark('No scheduled records were found.');
  else process.stdout.write(lines.map((line) => `${line.trimEnd()}\n`).join(''));
  return 0;
}

function summaryLines(topics: readonly ScheduledTopic[]): string[] {
  const rows = topics.map(({ topic, waiting, overdue, lost, nextDueAt, obstacle, lossCause }) => {
    const cause = [lossCause, obstacle].join(' ').trim() || '-';
    return [topic, `${waiting}`, `${overdue}`, `${lost}`, timeText(nextDueAt), printable(cause)];
  });
  return tableLines([['TOPIC', 'WAITING', 'OVERDUE', 'LOST', 'NEXT-DUE', 'CAUSE'], ...rows], '  ');
}

/** Reads one page at a time, which bounds the memory. */
async function* pages(admin: Admin, { topic, id: ids, failed, timeoutMs }: Values): AsyncGenerator<ScheduledRecord[]> {
  if (ids.length > 0) {
    yield (await Promise.all(ids.map((id) => admin.listScheduled(topic, { id, timeoutMs })))).flat();
    return;
  }
  let after: ScheduledRecord | undefined;
  do {
    const page = await admin.listScheduled(topic, { after, limit: pageSize, timeoutMs });
    yield failed ? page.filter(({ failure, everyMs, cron }) => failure && !everyMs && !cron) : page;
    after = page[pageSize - 1];
    // The failed records come first.
  } while (failed ? after?.failure : after);
}

async function list(admin: Admin, values: Values): Promise<number> {
  const output = new Output(process.stdout);
  const header = values.records ? [...columns, 'KEY', 'VALUE'] : columns;
  let count = 0;
  for await (const page of pages(admin, values)) {
    const records = page.slice(0, values.limit - count);
    if (records.length === 0) continue;
    const lines = values.json
      ? records.map((record) => jsonOf(record, values.records))
      : tableLines([header, ...records.map((one) => rowOf(one).slice(0, header.length))], '  ').slice(count ? 1 : 0);
    for (const line of lines) output.write(`${line.trimEnd()}\n`);
    await output.flush();
    count += records.length;
    if (count === values.limit) break;
  }
  if (count === 0) remark('No scheduled records were found.');
  return 0;
}

function rowOf({
  id,
  partition,
  dueAt,
  everyMs,
  cron,
  timeZone,
  failure = '-',
  key,
  value,
}: ScheduledRecord): string[] {
  const rule = cron ? `${cron} (${timeZone})` : everyMs ? `every ${everyMs / 1_000} s` : '-';
  return [id, `${partition}`, timeText(dueAt), rule, failure, excerpt(key), excerpt(value)].map(printable);
}

function jsonOf({ key, value, headers, cursor: _, ...schedule }: ScheduledRecord, hasContent: boolean): string {
  if (!hasContent) return JSON.stringify(schedule);
  const text = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString();
  const pairs = headers.map(([name, bytes]) => [name, text(bytes)]);
  return JSON.stringify({ ...schedule, key: text(key), value: text(value), headers: pairs });
}

async function change(admin: Admin, call: 'cancelScheduled' | 'sendScheduled', values: Values): Promise<number> {
  const { topic, timeoutMs } = values;
  let [count, status] = [0, 0];
  try {
    // Named records are not listed first, because that would need Read on the topic.
    for await (const page of values.failed ? pages(admin, values) : [values.id.map((id) => ({ id }))]) {
      const ids = page.map(({ id }) => id);
      const missed = (await admin[call](topic, ids, { timeoutMs }).settled()).filter(({ wasWaiting }) => !wasWaiting);
      for (const outcome of missed) remark(printable(problemOf(outcome)));
      if (missed.length > 0) status = 1;
      count += ids.length - missed.length;
    }
  } finally {
    const records = `${count} scheduled ${count === 1 ? 'record' : 'records'} of ${topic}`;
    process.stdout.write(call === 'cancelScheduled' ? `Cancelled ${records}.\n` : `Made ${records} due now.\n`);
  }
  return status;
}

function problemOf({ id, error }: ScheduledOutcome): string {
  if (error === undefined) return `No record with the id '${id}' is waiting. It may have been delivered or cancelled.`;
  return `'${id}' ${error.outcome === 'indefinite' ? 'may not have been' : 'was not'} changed: ${error.message}`;
}

async function clearLosses(admin: Admin, { topic, timeoutMs }: Values): Promise<number> {
  // The topic may have been deleted, so the broker accepts any name, also a misspelled one.
  const lost = (await admin.listScheduledTopics({ timeoutMs })).find((row) => row.topic === topic)?.lost;
  if (!lost) throw new CommandError(`Topic '${topic}' has no lost scheduled records, or you may not describe it.`);
  await admin.clearScheduledLosses(topic, { timeoutMs });
  process.stdout.write(`Cleared ${lost} ${lost === 1 ? 'loss' : 'losses'} of ${topic}.\n`);
  return 0;
}

function timeText(timeMs: number | undefined): string {
  return timeMs === undefined ? '-' : new Date(timeMs).toISOString();
}
