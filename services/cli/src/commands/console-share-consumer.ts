import { once } from 'node:events';
import { type Client, type ClientLogger, UnrecoverableError } from '@naru/client';
import { standardErrorLogger } from '@naru/client/internal';
import type { Command } from '../command.ts';
import { withClient } from '../connection.ts';
import { consumerFlags, formatOf, givenSettings, limitOf, printFailure } from '../console/consumer-flags.ts';
import type { Formatted } from '../console/record-format.ts';
import type { AsyncRecordFormat } from '../console/registry-format.ts';
import { type FlagValues, parseFlags, UsageError } from '../flags.ts';
import { createIfAllowed } from '../missing-topic.ts';

const flags = {
  ...consumerFlags,
  group: { kind: 'value', value: 'id', doc: 'Id of the share group (default: console-share-consumer)' },
  'consumer-config': { kind: 'value', value: 'file', doc: 'Former name of --command-config' },
  reject: { kind: 'switch', doc: 'Reject the printed records instead of accepting them' },
  release: { kind: 'switch', doc: 'Release the printed records, which uses up one of their deliveries' },
  'reject-message-on-error': { kind: 'switch', doc: 'Reject records that cannot be printed instead of exiting' },
} as const;

type Values = FlagValues<typeof flags>;

const name = 'console-share-consumer';
const timerMsMax = 2 ** 31 - 1;
/** A worker's handler acknowledges by throwing. These errors are intended, so they are not logged. */
const [release, rejection] = [new Error('released'), new UnrecoverableError('rejected')];

function unlessIntended(log: ClientLogger['warn']): ClientLogger['warn'] {
  return (fields: { readonly err?: unknown }, message) => {
    if (fields.err !== release && fields.err !== rejection) log(fields, message);
  };
}

export const command: Command<typeof flags> = {
  name,
  summary: 'Prints the records of a topic as a member of a share group, and acknowledges them.',
  usage: 'kafka-console-share-consumer.sh --bootstrap-server <host:port> --topic <name> [--group <id>] [flags]',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const { topic } = values;
    if (topic === undefined) throw new UsageError('specify --topic');
    if (values.reject && values.release) throw new UsageError('specify --reject or --release, not both');
    const format = await formatOf(values);
    const limits = { max: limitOf(values, 'max-messages'), timeoutMs: limitOf(values, 'timeout-ms') };
    const settings = { 'client.id': name, 'group.id': name, ...givenSettings(values, values['consumer-config']) };
    for (const key of ['auto.offset.reset', 'isolation.level'].filter((key) => key in settings)) {
      throw new UsageError(`${key} does not apply to a share group; set share.${key} with kafka-configs.sh --group`);
    }
    const { warn, error } = standardErrorLogger;
    const logger = { ...standardErrorLogger, warn: unlessIntended(warn), error: unlessIntended(error) };
    await withClient({ ...values, 'command-config': undefined }, { ...settings, logger }, async (client) => {
      await createIfAllowed(client.admin(), topic, settings);
      await consume(client, format, { ...values, ...limits, topic });
    });
    if (values['enable-systest-events']) process.stdout.write('shutdown_complete\n');
    return 0;
  },
};

type Options = Values & { readonly topic: string; readonly max: number; readonly timeoutMs: number };

async function consume(client: Client, format: AsyncRecordFormat, options: Options): Promise<void> {
  let count = 0;
  let failure: unknown;
  const stop = (): void => void worker.close();
  const stopIfIdle = (): unknown => worker.health().runningJobs === 0 && stop();
  const idle = options.timeoutMs <= timerMsMax ? setTimeout(stopIfIdle, options.timeoutMs).unref() : undefined;
  /** Unlike an exception, a forced close returns the record to the group without finishing it. */
  const giveBack = (signal: AbortSignal): unknown => {
    void worker.close({ timeoutMs: 0 });
    return signal.aborted || once(signal, 'abort');
  };
  // The reader of a pipe may pause for any time.
  const settings = { topics: [options.topic], retry: { backoffMs: 0 }, jobTimeoutMs: timerMsMax };
  const worker = client.worker(settings, async (record, { attempt, signal }) => {
    if (count === options.max || failure !== undefined) return giveBack(signal);
    let verdict = options.reject ? rejection : options.release && release;
    try {
      if (!(await write(await format(Object.assign(record, { deliveryCount: attempt }))))) return giveBack(signal);
    } catch (error) {
      failure = printFailure(record, error, options['reject-message-on-error'] && 'rejected');
      if (failure !== undefined) return giveBack(signal);
      verdict = rejection;
    }
    idle?.refresh();
    if (++count === options.max) stop();
    if (verdict) throw verdict;
  });
  process.once('SIGINT', stop).once('SIGTERM', stop);
  if (options.max === 0) stop();
  await worker.done;
  process.stderr.write(`Processed a total of ${count} messages\n`);
  if (failure !== undefined) throw failure;
}

/** Resolves with true when the bytes have left the process, because only then may the record be finished. */
function write(parts: Formatted): Promise<boolean> {
  const bytes = Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(part) : part)));
  return new Promise((resolve) => process.stdout.write(bytes, (error) => resolve(!error)));
}
