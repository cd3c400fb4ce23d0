import type { DeletedRecords, RecordsToDelete } from '@naru/client';
import type { Command } from '../command.ts';
import { bootstrapFlags, withClient } from '../connection.ts';
import { announceDeletion } from '../doctor/loss-notice.ts';
import { parseFlags, UsageError } from '../flags.ts';
import { partitionOf, readList } from '../partition-file.ts';
import { partitionName, sortedPartitions } from '../partitions.ts';

const fileFlag = 'offset-json-file';
const flags = {
  ...bootstrapFlags,
  [fileFlag]: {
    kind: 'value',
    value: 'file',
    doc: 'Offsets below which records are deleted: {"partitions": [{"topic": "foo", "partition": 1, "offset": 1}], "version": 1}; -1: the high watermark',
    required: true,
  },
} as const;

export const command: Command<typeof flags> = {
  name: 'delete-records',
  summary: 'Deletes the records of partitions below an offset.',
  usage: 'kafka-delete-records.sh --bootstrap-server <host:port> --offset-json-file <file>',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const targets = readList(fileFlag, values[fileFlag], 'partitions').map(targetOf);
    const names = targets.map(partitionName);
    const twice = names.find((name, i) => names.indexOf(name) < i);
    if (twice !== undefined) throw new UsageError(`--${fileFlag}: ${twice} is listed twice`);
    return withClient(values, {}, async (client) => {
      await announceDeletion(
        client.admin(),
        targets.map(({ topic }) => topic),
        targets,
      );
      process.stdout.write('Executing records delete operation\n');
      const deleted = await client.admin().deleteRecords(targets).settled();
      process.stdout.write('Records delete operation completed:\n');
      for (const one of sortedPartitions(deleted)) {
        process.stdout.write(`partition: ${partitionName(one)}\t${outcomeOf(one)}\n`);
      }
      return deleted.some(({ error }) => error !== undefined) ? 1 : 0;
    });
  },
};

function targetOf(entry: Record<string, unknown>): RecordsToDelete {
  const { offset } = entry;
  if (typeof offset !== 'number' || !Number.isSafeInteger(offset) || offset < -1) {
    throw new UsageError(
      `--${fileFlag}: "offset" must be a whole number of at least -1, not ${JSON.stringify(offset)}`,
    );
  }
  return { ...partitionOf(fileFlag, entry), beforeOffset: offset };
}

function outcomeOf({ error, lowWatermark }: DeletedRecords): string {
  return error === undefined ? `low_watermark: ${lowWatermark}` : `error: ${error.message}`;
}
