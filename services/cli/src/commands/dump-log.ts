import { existsSync, statSync } from 'node:fs';
import { type Command, CommandError } from '../command.ts';
import { dumpOffsetIndex, dumpTimeIndex } from '../dump-log/index-dump.ts';
import { dumpLog, plainText } from '../dump-log/log-dump.ts';
import { offsetsText } from '../dump-log/offsets-decoder.ts';
import { dumpTransactionIndex } from '../dump-log/transaction-dump.ts';
import { type FlagValues, parseFlags, wholeNumber } from '../flags.ts';

const flags = {
  files: {
    kind: 'value',
    value: 'file,…',
    doc: 'Segments (.log) and indexes (.index, .timeindex, .txnindex), separated by commas',
    required: true,
  },
  'print-data-log': { kind: 'switch', doc: 'Print each record with its key and value' },
  'offsets-decoder': {
    kind: 'switch',
    doc: 'Decode the keys and values as records of __consumer_offsets; implies --print-data-log',
  },
  'deep-iteration': { kind: 'switch', doc: 'Print a line for each record as well as for each batch' },
  'skip-record-metadata': { kind: 'switch', doc: 'With --print-data-log: print only the keys and values of records' },
  'verify-index-only': { kind: 'switch', doc: 'Print only the index entries that do not match the log' },
  'index-sanity-check': { kind: 'switch', doc: 'Print only whether each index matches the log' },
  'max-bytes': {
    kind: 'value',
    value: 'bytes',
    default: '2147483647',
    doc: 'Print only the batches within this number of bytes from the start of a segment',
  },
  'max-message-size': {
    kind: 'value',
    value: 'bytes',
    doc: 'Batches of any size are printed',
    compatibility: 'ignored',
  },
  'key-decoder-class': {
    kind: 'value',
    value: 'class',
    doc: 'Not supported; use --print-data-log',
    compatibility: 'rejected',
  },
  'value-decoder-class': {
    kind: 'value',
    value: 'class',
    doc: 'Not supported; use --print-data-log',
    compatibility: 'rejected',
  },
  'transaction-log-decoder': { kind: 'switch', doc: 'Not supported; use --print-data-log', compatibility: 'rejected' },
  'cluster-metadata-decoder': {
    kind: 'switch',
    doc: 'The coordinators store the metadata; use zookeeper-shell.sh',
    compatibility: 'rejected',
  },
} as const;

type Values = FlagValues<typeof flags>;

export const command: Command<typeof flags> = {
  name: 'dump-log',
  summary: 'Prints the batches and records of segments, and the entries of indexes.',
  usage: 'kafka-dump-log.sh --files <file>[,<file>…] [--deep-iteration] [--print-data-log | --offsets-decoder]',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const files = values.files.split(',').filter((file) => file !== '');
    const missing = files.find((file) => !existsSync(file));
    if (missing !== undefined) throw new CommandError(`${missing} does not exist`);
    for (const file of files) {
      process.stdout.write(`Dumping ${file}\n`);
      for (const line of dump(file, values)) process.stdout.write(`${line}\n`);
    }
    return 0;
  },
};

function* dump(file: string, values: Values): Generator<string> {
  if (file.endsWith('.log')) {
    const plain = values['print-data-log'] ? plainText : undefined;
    const data = values['offsets-decoder'] ? offsetsText : plain;
    yield* dumpLog(file, statSync(file).size, {
      records: values['deep-iteration'] || data !== undefined,
      data,
      recordMetadata: !values['skip-record-metadata'],
      bytesMax: wholeNumber('max-bytes', values['max-bytes'], 0),
    });
  } else if (file.endsWith('.index') || file.endsWith('.timeindex')) yield* dumpIndex(file, values);
  else if (file.endsWith('.txnindex')) yield* dumpTransactionIndex(file);
  else yield `Ignoring unknown file ${file}`;
}

function* dumpIndex(file: string, values: Values): Generator<string> {
  const isCheck = values['index-sanity-check'];
  const options = { verifyOnly: isCheck || values['verify-index-only'] };
  const lines = [...(file.endsWith('.index') ? dumpOffsetIndex : dumpTimeIndex)(file, options)];
  yield* lines;
  if (isCheck && lines.length === 0) yield `${file} passed sanity check.`;
}
