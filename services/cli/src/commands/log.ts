import { realpathSync, statSync } from 'node:fs';
import { type RebuildResult, rebuildLogs } from '@naru/broker/log-rebuild';
import { createNodeRuntime } from '@naru/runtime/node';
import { type Command, CommandError } from '../command.ts';
import { parseFlags, UsageError } from '../flags.ts';

const flags = {
  'topic-id': { kind: 'value', value: 'id', doc: 'Id of the topic, if the files of the broker do not have it' },
} as const;

const warning =
  'Warning: use this command only for a log without another intact replica. It accepts the segments as they are, and ' +
  'the other replicas may then copy them. Otherwise, move the directory away, and the broker fetches the log again.\n';

export const command: Command<typeof flags> = {
  name: 'log',
  summary:
    'Rebuilds the state of a log from its segments while the broker is stopped, if no other replica is intact. DIRECTORY is that of a partition, a quarantined one, or a data directory. See docs/operations/log-rebuild.md.',
  usage: 'naru log rebuild DIRECTORY [--topic-id <id>]',
  flags,
  actions: ['rebuild'],
  run: async (argv) => {
    const { values, positional } = parseFlags(flags, argv, 2);
    const [action, given] = positional;
    const topicId = values['topic-id'];
    if (action !== 'rebuild') throw new UsageError('specify rebuild, or run naru logs to read the logs of nodes');
    if (given === undefined) throw new UsageError('missing the directory');
    if (topicId !== undefined && !/^[\w-]{22}$/.test(topicId))
      throw new UsageError('a topic id has 22 characters; kafka-topics.sh --describe prints it');
    const owner = statSync(given, { throwIfNoEntry: false })?.uid;
    if (owner === undefined) throw new CommandError(`${given} does not exist`);
    if (process.getuid?.() === 0 && owner !== 0)
      throw new CommandError(`the broker could not write the files of root; run the command as the user ${owner}`);
    let [count, status] = [0, 0];
    for await (const result of rebuildLogs(createNodeRuntime(), realpathSync(given), topicId)) {
      if (count++ === 0) process.stderr.write(warning);
      if ('survey' in result) process.stdout.write(`${reportOf(result).join('\n')}\n`);
      else process.stderr.write(`Skipped ${result.directory}: ${result.refusal.message}\n`);
      if ('refusal' in result) status = 1;
    }
    if (count === 0) process.stdout.write(`Every log in ${given} has a valid state. Nothing was changed.\n`);
    return status;
  },
};

function reportOf({ directory, survey }: Extract<RebuildResult, { survey: unknown }>): string[] {
  const { facts, endOffset, recordedStart, hadState, gapsCount, flaws } = survey;
  const { topic, partition, topicId, startOffset, recoveryPoint } = facts;
  const records = startOffset < endOffset ? `offsets ${startOffset} to ${endOffset - 1}` : 'no records';
  const counts = `segments: ${Object.keys(facts.segments).length}, leader epochs: ${Object.keys(facts.epochs).length}`;
  const unverified = [
    `That the segments belong to ${topic}-${partition}, and that none is missing at the start or the end.`,
    !hadState &&
      `The log start offset. Records from offset ${startOffset} on can be read, even if they were deleted. Delete them again with kafka-delete-records.sh.`,
    hadState &&
      startOffset > recordedStart &&
      `That offsets ${recordedStart} to ${startOffset - 1} were deleted on purpose.`,
    gapsCount > 0 && `That compaction has removed the ${gapsCount} offsets that are missing between batches.`,
    startOffset > 0 && 'The producers whose records are all deleted. A batch that one of them retries is stored again.',
  ].filter((text) => text !== false);
  const damage = flaws.map(
    ({ file, offset, position, reason }) => `${file}, position ${position}, offset ${offset}: ${reason}`,
  );
  if (endOffset < recoveryPoint) damage.push(`Offsets ${endOffset} to ${recoveryPoint - 1} are missing at the end.`);
  const next =
    damage.length === 0
      ? 'The broker will serve this log when it starts.'
      : 'The broker cuts off an incomplete last batch. For other damage, restore the files and repeat this command, or run an unclean election.';
  return [
    `Rebuilt the state of ${directory}`,
    `  Found: topic id ${topicId}, ${records}, ${counts}`,
    ...section('Not verified', unverified),
    ...section('Damage', damage),
    `  ${next}`,
  ];
}

function section(title: string, items: readonly string[]): string[] {
  return items.length === 0 ? [] : [`  ${title}:`, ...items.map((item) => `  - ${item}`)];
}
