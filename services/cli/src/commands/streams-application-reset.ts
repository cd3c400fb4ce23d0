import type { Admin } from '@naru/client';
import { type Command, CommandError } from '../command.ts';
import { bootstrapFlags, withClient } from '../connection.ts';
import { flags as shared } from '../consumer-groups/flags.ts';
import { namedPartitions, resetOffsets } from '../consumer-groups/reset.ts';
import { announceDeletion } from '../doctor/loss-notice.ts';
import { type FlagValues, parseFlags, UsageError } from '../flags.ts';

const flags = {
  ...bootstrapFlags,
  'application-id': { kind: 'value', value: 'id', required: true, doc: 'The id of the Streams application' },
  'input-topics': { kind: 'list', value: 'topic,…', doc: 'Input topics whose offsets are reset' },
  'intermediate-topics': {
    kind: 'list',
    value: 'topic,…',
    doc: 'Topics that the application writes and reads; their offsets are moved to the end',
  },
  'internal-topics': {
    kind: 'list',
    value: 'topic,…',
    doc: 'Delete only these internal topics, instead of all that --dry-run shows',
  },
  'to-earliest': { kind: 'switch', doc: 'Reset to the earliest offset (the default)' },
  'to-latest': shared['to-latest'],
  'to-offset': shared['to-offset'],
  'shift-by': shared['shift-by'],
  'to-datetime': shared['to-datetime'],
  'by-duration': shared['by-duration'],
  'from-file': { kind: 'value', value: 'file', doc: 'Reset to the offsets in a CSV file: topic,partition,offset' },
  'dry-run': { kind: 'switch', doc: 'Show the actions without performing them' },
  force: { kind: 'switch', doc: 'Remove the members of stopped instances whose sessions have not expired yet' },
  'config-file': { kind: 'value', value: 'file', compatibility: 'former', doc: 'The former name of --command-config' },
  'bootstrap-servers': {
    kind: 'value',
    value: 'host:port,…',
    compatibility: 'former',
    doc: 'The former name of --bootstrap-server',
  },
  execute: { kind: 'switch', compatibility: 'ignored', doc: 'The tool always acts unless --dry-run is specified' },
} as const;

type Values = FlagValues<typeof flags>;

const scenarios = [
  'to-earliest',
  'to-latest',
  'to-offset',
  'shift-by',
  'to-datetime',
  'by-duration',
  'from-file',
] as const;
const internalSuffix =
  /-(changelog|repartition|subscription-(registration|response)-topic|KTABLE-FK-JOIN-SUBSCRIPTION-(REGISTRATION|RESPONSE)-\d+-topic)$/;
/** The metadata of the new offsets. An instance that finds it discards its stores that have no changelog. */
const resetMetadata = 'application reset';
const timeoutMs = 60_000;

export const command: Command<typeof flags> = {
  name: 'streams-application-reset',
  summary: 'Resets the input offsets of a stopped Streams application and deletes its internal topics.',
  usage: 'kafka-streams-application-reset.sh --application-id <id> --input-topics <topic,…> [--dry-run] [flags]',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const scenario = scenarioOf(values);
    const config = values['command-config'] ?? values['config-file'];
    const isUnnamed = config === undefined && values.zookeeper === undefined;
    const servers =
      values['bootstrap-server'] ?? values['bootstrap-servers'] ?? (isUnnamed ? 'localhost:9092' : undefined);
    const connection = { ...values, 'bootstrap-server': servers, 'command-config': config };
    return withClient(connection, {}, (client) => reset(client.admin(), values, scenario));
  },
};

/** Returns the arguments that select the new offsets in `kafka-consumer-groups.sh`. */
function scenarioOf(values: Values): string {
  const [name = 'to-earliest', other] = scenarios.filter((one) => values[one] !== undefined && values[one] !== false);
  if (other !== undefined) throw new UsageError(`specify --${name} or --${other}, not both`);
  if (name !== 'to-earliest' && listOf(values['input-topics']).length === 0)
    throw new UsageError(`--${name} needs --input-topics`);
  return typeof values[name] === 'string' ? `--${name}=${values[name]}` : `--${name}`;
}

async function reset(admin: Admin, values: Values, scenario: string): Promise<number> {
  const [id, isDryRun] = [values['application-id'], values['dry-run']];
  const [inputs, intermediates] = [listOf(values['input-topics']), listOf(values['intermediate-topics'])];
  // The steps cannot be undone, so the topics are checked before the first of them.
  const existing = (await admin.listTopics()).map(({ name }) => name);
  const missing = [...inputs, ...intermediates].filter((topic) => !existing.includes(topic));
  if (missing.length > 0)
    throw new CommandError(`Nothing was reset, because these topics do not exist: ${missing.join(', ')}`);
  const candidates = existing.filter((topic) => !inputs.includes(topic) && !intermediates.includes(topic));
  const internal = await internalTopics(admin, id, candidates, listOf(values['internal-topics']));
  const isEmpty = await ensureStopped(admin, id, values);
  if (isDryRun) print('----Dry run displays the actions which will be performed when running Streams Reset Tool----');
  for (const [topics, title, position] of [
    [inputs, 'Reset-offsets for input topics', scenario],
    [intermediates, 'Seek-to-end for intermediate topics', '--to-latest'],
  ] as const) {
    if (topics.length === 0) continue;
    print(`${title} [${topics.join(', ')}]`);
    if (isEmpty) await moveOffsets(admin, id, topics, [position, isDryRun ? '--dry-run' : '--execute']);
  }
  const committed = await admin.listGroupOffsets(id, { timeoutMs });
  print(`Deleting inferred internal topics [${internal.join(', ')}]`);
  await announceDeletion(admin, internal);
  if (!isDryRun && internal.length > 0) await admin.deleteTopics(internal, { timeoutMs }).orThrow();
  const kept = [...new Set(committed.map(({ topic }) => topic))].filter(
    (topic) => candidates.includes(topic) && !internal.includes(topic),
  );
  if (kept.length > 0)
    process.stderr.write(
      `Warning: the application keeps its offsets in [${kept.join(', ')}], so it will not reprocess these topics. --input-topics resets them.\n`,
    );
  print('Done.');
  return 0;
}

async function internalTopics(
  admin: Admin,
  id: string,
  candidates: readonly string[],
  chosen: readonly string[],
): Promise<readonly string[]> {
  const matching = candidates.filter((topic) => topic.startsWith(`${id}-`) && internalSuffix.test(topic)).sort();
  const foreign = chosen.filter((topic) => !matching.includes(topic));
  if (foreign.length > 0)
    throw new CommandError(
      `Nothing was reset, because these topics are not internal topics of ${id}: ${foreign.join(', ')}. ` +
        `Its internal topics are [${matching.join(', ')}]`,
    );
  if (chosen.length > 0) return chosen;
  // The topics of the application `orders-v2` also have the prefix of `orders`.
  const others = (await admin.listGroups({ timeoutMs })).filter(({ groupId }) => groupId.startsWith(`${id}-`));
  return matching.filter((topic) => {
    const owner = others.find(
      ({ groupId }) => topic.startsWith(`${groupId}-`) && internalSuffix.test(topic.slice(groupId.length + 1)),
    );
    if (owner !== undefined)
      print(
        `Keeping ${topic}, which seems to belong to the application ${owner.groupId}. --internal-topics deletes it.`,
      );
    return owner === undefined;
  });
}

/** Returns false if the group still has members because this is a dry run. */
async function ensureStopped(admin: Admin, id: string, values: Values): Promise<boolean> {
  const [group] = await admin.describeGroups([id], { timeoutMs }).settled();
  if (group?.error !== undefined && group.state !== 'Dead') throw group.error;
  if (group?.protocolType === 'share') throw new CommandError(`'${id}' is a share group. Use kafka-share-groups.sh.`);
  const members = group?.members.map(({ memberId }) => memberId).join(', ') ?? '';
  if (members === '') return true;
  if (!values.force)
    throw new CommandError(
      `Consumer group '${id}' is still active and has the following members: ${members}. Stop all instances of the ` +
        'application first. If they are stopped, --force removes their members.',
    );
  print(`Force deleting all active members in the group: ${id}`);
  if (!values['dry-run']) await admin.removeMembersFromConsumerGroup(id, undefined, { timeoutMs }).orThrow();
  return !values['dry-run'];
}

async function moveOffsets(
  admin: Admin,
  id: string,
  topics: readonly string[],
  argv: readonly string[],
): Promise<void> {
  const { values } = parseFlags(shared, [
    ...argv,
    `--timeout=${timeoutMs}`,
    ...topics.map((topic) => `--topic=${topic}`),
  ]);
  if ((await resetOffsets(admin, [id], values)) !== 0)
    throw new CommandError(`An instance of ${id} has started during the reset. Stop it, and run the tool again.`);
  if (!values.execute) return;
  const offsets = await admin.listGroupOffsets(id, { partitions: await namedPartitions(admin, topics), timeoutMs });
  const marked = offsets.flatMap(({ topic, partition, offset }) =>
    offset === undefined ? [] : [{ topic, partition, offset, metadata: resetMetadata }],
  );
  if (marked.length > 0) await admin.alterGroupOffsets(id, marked, { timeoutMs }).orThrow();
}

function listOf(given: readonly string[]): string[] {
  return [...new Set(given.flatMap((list) => list.split(',')).map((topic) => topic.trim()))].filter(Boolean);
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
