import { createReadStream } from 'node:fs';
import { withoutServers } from '../bootstrap.ts';
import type { Command } from '../command.ts';
import {
  bootstrapFlags,
  connectionSettings,
  producerSettingDoc,
  readClientSettings,
  readPropertiesFile,
  withClient,
} from '../connection.ts';
import { inputLines } from '../console/input-lines.ts';
import { lineParser, readerPropertyNames } from '../console/line-parser.ts';
import { type FlagValues, keyValues, parseFlags, UsageError } from '../flags.ts';
import { describeOrCreate } from '../missing-topic.ts';
import { Progress } from '../progress.ts';

const flags = {
  ...bootstrapFlags,
  'broker-list': { kind: 'value', value: 'host:port', doc: 'Former name of --bootstrap-server' },
  topic: { kind: 'value', value: 'name', required: true, doc: 'Topic to write to' },
  sync: { kind: 'switch', doc: 'Wait for the acknowledgement of each record before sending the next' },
  'request-required-acks': { kind: 'value', value: '0|1|all', doc: producerSettingDoc('acks') },
  'compression-codec': {
    kind: 'optional',
    value: 'codec',
    doc: 'Compression of batches: none, gzip, snappy, lz4 or zstd; gzip if the value is omitted (default: none)',
  },
  'batch-size': { kind: 'value', value: 'bytes', doc: producerSettingDoc('batch.size') },
  timeout: { kind: 'value', value: 'ms', doc: producerSettingDoc('linger.ms') },
  'max-partition-memory-bytes': { kind: 'value', value: 'bytes', doc: 'Former name of --batch-size' },
  'metadata-expiry-ms': { kind: 'value', value: 'ms', doc: producerSettingDoc('metadata.max.age.ms') },
  'request-timeout-ms': { kind: 'value', value: 'ms', doc: producerSettingDoc('request.timeout.ms') },
  'max-block-ms': { kind: 'value', value: 'ms', doc: producerSettingDoc('max.block.ms') },
  'max-memory-bytes': { kind: 'value', value: 'bytes', doc: producerSettingDoc('buffer.memory') },
  'message-send-max-retries': { kind: 'value', value: 'count', doc: producerSettingDoc('retries') },
  'retry-backoff-ms': { kind: 'value', value: 'ms', doc: producerSettingDoc('retry.backoff.ms') },
  'line-reader': {
    kind: 'value',
    value: 'class',
    default: 'LineMessageReader',
    doc: 'Class that parses the lines; no other one is available',
  },
  'socket-buffer-size': { kind: 'value', value: 'bytes', doc: 'No effect' },
  file: { kind: 'value', value: 'file', doc: 'Read this file instead of standard input' },
  property: {
    kind: 'list',
    value: 'key=value',
    doc: `A property of the line reader: ${readerPropertyNames}`,
  },
  'reader-config': { kind: 'value', value: 'file', doc: 'Properties file for the line reader' },
  'reader-property': { kind: 'list', value: 'key=value', doc: 'Same as --property' },
  'producer-property': { kind: 'list', value: 'key=value', doc: 'A setting of the producer' },
  'command-property': { kind: 'list', value: 'key=value', doc: 'Same as --producer-property' },
  'producer.config': { kind: 'value', value: 'file', doc: 'Properties file with settings of the producer' },
  'new-producer': { kind: 'switch', doc: 'There is only one kind of producer', compatibility: 'ignored' },
  'old-producer': { kind: 'switch', doc: 'There is only one kind of producer', compatibility: 'ignored' },
} as const;

type Values = FlagValues<typeof flags>;

export const command: Command<typeof flags> = {
  name: 'console-producer',
  summary: 'Sends each line of standard input as one record. Exits with status 1 if a record was not acknowledged.',
  usage: 'kafka-console-producer.sh --bootstrap-server <host:port> --topic <name> [flags] < FILE',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const reader = values['line-reader'];
    if (reader.split('.').at(-1) !== 'LineMessageReader') {
      throw new UsageError(`unknown reader '${reader}'; only LineMessageReader is available`);
    }
    const properties = {
      ...readPropertiesFile(values['reader-config']),
      ...keyValues('property', values.property),
      ...keyValues('reader-property', values['reader-property']),
    };
    const parse = lineParser(properties, values.topic);
    const settings = producerSettings(values);
    return withClient(
      { ...values, 'command-config': undefined },
      { 'client.id': 'console-producer', ...connectionSettings(settings) },
      async (client) => {
        await describeOrCreate(client.admin(), values.topic);
        const producer = client.producer(withoutServers(settings));
        const report = new Outcome(values.topic);
        const input = values.file === undefined ? process.stdin : createReadStream(values.file);
        const prompt = values.file === undefined && process.stdin.isTTY ? () => process.stdout.write('>') : () => {};
        prompt();
        // The first signal ends the input, and records that were already read are still sent. A second signal exits the
        // process immediately.
        const end = (): void => void input.destroy();
        process.once('SIGINT', end).once('SIGTERM', end);
        try {
          for await (const line of inputLines(input)) {
            if (!producer.send(parse(line), report.settled)) await producer.ready();
            if (values.sync) await producer.flush();
            prompt();
          }
          await producer.flush();
        } finally {
          await producer.close();
        }
        return report.close();
      },
    );
  },
};

const failuresShownMax = 10;

/** Counts acknowledged records, and prints the first failures. */
class Outcome {
  readonly #topic: string;
  readonly #progress = new Progress('records acknowledged');
  #failed = 0;

  constructor(topic: string) {
    this.#topic = topic;
  }

  readonly settled = (error: Error | null): void => {
    if (error === null) {
      this.#progress.add(1);
      return;
    }
    this.#failed++;
    if (this.#failed > failuresShownMax) return;
    process.stderr.write(`Error when sending message to topic ${this.#topic}: ${error.message}\n`);
  };

  close(): number {
    this.#progress.close();
    if (this.#failed > 0)
      process.stderr.write(`${this.#failed} records were not acknowledged, ${this.#progress.count} were\n`);
    return this.#failed === 0 ? 0 : 1;
  }
}

/** Flags override properties, and properties override files. */
function producerSettings(values: Values): Record<string, string> {
  const codec = values['compression-codec'];
  const fromFlags: Record<string, string | undefined> = {
    acks: values['request-required-acks'],
    'compression.type': codec === '' ? 'gzip' : codec,
    'batch.size': values['max-partition-memory-bytes'] ?? values['batch-size'],
    'linger.ms': values.timeout,
    'request.timeout.ms': values['request-timeout-ms'],
    'metadata.max.age.ms': values['metadata-expiry-ms'],
    'max.block.ms': values['max-block-ms'],
    'buffer.memory': values['max-memory-bytes'],
    retries: values['message-send-max-retries'],
    'retry.backoff.ms': values['retry-backoff-ms'],
  };
  return {
    ...readClientSettings(values['producer.config']),
    ...readClientSettings(values['command-config']),
    ...keyValues('producer-property', values['producer-property']),
    ...keyValues('command-property', values['command-property']),
    ...Object.fromEntries(
      Object.entries(fromFlags).filter((entry): entry is [string, string] => entry[1] !== undefined),
    ),
  };
}
