import type { Admin, DeadJob, DeadJobSelection } from '@naru/client';
import type { Command } from '../command.ts';
import { bootstrapFlags, withClient } from '../connection.ts';
import { type FlagValues, parseFlags, remark, UsageError, wholeNumber } from '../flags.ts';
import { Output } from '../output.ts';
import { excerpt, tableLines } from '../table.ts';

const flags = {
  ...bootstrapFlags,
  group: { kind: 'value', value: 'id', required: true, doc: 'The share group' },
  topic: { kind: 'value', value: 'name', doc: 'Only the jobs of this topic' },
  partition: { kind: 'value', value: 'number', doc: 'With --topic: only the jobs of this partition' },
  offset: { kind: 'list', value: 'offset', doc: 'With --topic and --partition: only this job' },
  since: {
    kind: 'value',
    value: 'time',
    doc: 'Only the jobs that died at or after this time, as in 2026-03-01T14:30Z',
  },
  all: { kind: 'switch', doc: 'With retry: retry all selected jobs' },
  limit: { kind: 'value', value: 'count', doc: 'With list: show at most this many jobs' },
  records: { kind: 'switch', doc: 'With list: also show the keys and values' },
  json: { kind: 'switch', doc: 'With list: print one JSON object for each job' },
  timeout: { kind: 'value', value: 'ms', default: '60000', doc: 'The time limit of a retry, or of one page of a list' },
} as const;

type Values = FlagValues<typeof flags>;

const actions = ['list', 'retry'];
const columns = ['TOPIC', 'PARTITION', 'OFFSET', 'DIED', 'CAUSE', 'DELIVERIES', 'LETTER'];

export const command: Command<typeof flags> = {
  name: 'dead-jobs',
  summary: 'Lists the dead jobs of a share group, and returns them to its queue.',
  usage: 'naru dead-jobs list|retry --bootstrap-server <host:port> --group <id> [flags]',
  flags,
  actions,
  positionalMax: 1,
  run: async (argv) => {
    const { values, positional } = parseFlags(flags, argv, 1);
    const [action = ''] = positional;
    checkFlags(action, values);
    const selection = selectionOf(values);
    const perform = action === 'list' ? list : retry;
    return withClient(values, {}, (client) => perform(client.admin(), selection, values));
  },
};

function checkFlags(action: string, values: Values): void {
  if (!actions.includes(action)) throw new UsageError('specify list or retry: naru dead-jobs list --group mailers');
  const hasOffsets = values.offset.length > 0;
  if (hasOffsets && values.partition === undefined) throw new UsageError('--offset needs --topic and --partition');
  if (values.partition !== undefined && values.topic === undefined) throw new UsageError('--partition needs --topic');
  if (action === 'list') return;
  if (values.all === hasOffsets) throw new UsageError('retry needs either --all or --offset');
  const misplaced = (['limit', 'records', 'json'] as const).find((name) => values[name]);
  if (misplaced !== undefined) throw new UsageError(`--${misplaced} applies only to list`);
}

function selectionOf({ topic, partition, offset, since, timeout }: Values): DeadJobSelection {
  if (since !== undefined && !(/^\d{4}-\d\d-\d\d/.test(since) && Date.parse(since) >= 0)) {
    throw new UsageError(`--since takes a time such as 2026-03-01T14:30Z, not '${since}'`);
  }
  return {
    topic,
    partition: partition === undefined ? undefined : wholeNumber('partition', partition, 0),
    offsets: offset.length === 0 ? undefined : offset.map((text) => BigInt(wholeNumber('offset', text, 0))),
    since: since === undefined ? undefined : Date.parse(since),
    timeoutMs: wholeNumber('timeout', timeout, 1),
  };
}

/** Prints one page at a time, which bounds the memory. */
async function list(admin: Admin, selection: DeadJobSelection, values: Values): Promise<number> {
  const { group, json, records: includeRecords } = values;
  const output = new Output(process.stdout);
  const header = includeRecords ? [...columns, 'KEY', 'VALUE'] : columns;
  let left = values.limit === undefined ? Number.POSITIVE_INFINITY : wholeNumber('limit', values.limit, 1);
  let after: DeadJob | undefined;
  while (left > 0) {
    const limit = Math.min(left, includeRecords ? 200 : 2_000);
    const jobs = await admin.listDeadJobs(group, { ...selection, after, limit, includeRecords });
    if (jobs.length === 0) break;
    const lines = json
      ? jobs.map((job) => JSON.stringify({ ...job, offset: `${job.offset}` }))
      : tableLines([header, ...jobs.map((job) => rowOf(job).slice(0, header.length))], '  ').slice(after ? 1 : 0);
    for (const line of lines) output.write(`${line.trimEnd()}\n`);
    await output.flush();
    after = jobs.at(-1);
    left = jobs.length < limit ? 0 : left - limit;
  }
  if (after === undefined) remark(`No dead jobs of the group ${group} were found.`);
  await remarkOnUnlisted(admin, group, selection);
  return 0;
}

function rowOf({ topic, partition, offset, diedAt, cause, deliveryCount, hasLetter, record }: DeadJob): string[] {
  const died = new Date(diedAt).toISOString().replace('.000', '');
  const content =
    record === undefined ? ['-', '(removed or undecodable)'] : [excerpt(record.key), excerpt(record.value)];
  return [topic, `${partition}`, `${offset}`, died, cause, `${deliveryCount}`, hasLetter ? 'yes' : 'no', ...content];
}

async function retry(admin: Admin, selection: DeadJobSelection, { group }: Values): Promise<number> {
  const outcomes = await admin.retryDeadJobs(group, selection).settled();
  const total = outcomes.reduce((sum, { retried }) => sum + retried, 0);
  process.stdout.write(`Returned ${deadJobs(total)} to the queue of the group ${group}.\n`);
  const problems = outcomes.flatMap(({ topic, partition, notDead, error }) => {
    const name = `${topic}-${partition}`;
    if (error !== undefined) return `The retry in ${name} is incomplete, and can be repeated: ${error.message}`;
    return notDead.map((offset) => `${name} has no dead job at offset ${offset}. It may have been retried or deleted.`);
  });
  for (const problem of problems) remark(problem);
  if (problems.length > 0) return 1;
  await remarkOnUnlisted(admin, group, selection);
  return 0;
}

/** Without this remark, a list or a retry would seem to cover all jobs that have died. */
async function remarkOnUnlisted(admin: Admin, group: string, selection: DeadJobSelection): Promise<void> {
  if (selection.offsets !== undefined) return;
  for (const { topic, partition, counts, unprocessed } of await admin.listShareGroupOffsets(group).settled()) {
    if (topic !== (selection.topic ?? topic) || partition !== (selection.partition ?? partition)) continue;
    const count = (counts?.dead ?? 0) - (unprocessed?.retryable ?? 0);
    if (count <= 0) continue;
    const causes = 'deleted from the topic, beyond the limit of 100,000, or from before release 0.5.0';
    remark(`${deadJobs(count)} of ${topic}-${partition} can no longer be listed or retried (${causes}).`);
  }
}

function deadJobs(count: number): string {
  return `${count} dead ${count === 1 ? 'job' : 'jobs'}`;
}
