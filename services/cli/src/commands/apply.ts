import { constants } from 'node:os';
import { createNodeRuntime } from '@naru/runtime/node';
import { type Command, CommandError } from '../command.ts';
import { bootstrapFlags, withClient } from '../connection.ts';
import { parseFlags, UsageError } from '../flags.ts';
import { warnOfUnusedCompression } from '../topic-compression.ts';

const flags = {
  ...bootstrapFlags,
  'dry-run': { kind: 'switch', doc: 'Check the file and print the difference, but change nothing' },
  'password-dir': {
    kind: 'value',
    value: 'directory',
    doc: 'Passwords in files named after the users; they override passwordFile and passwordEnv',
  },
  'allow-data-loss': { kind: 'switch', doc: 'Allow changes that can lose records, such as a shorter retention' },
  'allow-more-partitions': { kind: 'switch', doc: 'Allow adding partitions, which moves keys to other partitions' },
} as const;

export const command: Command<typeof flags> = {
  name: 'apply',
  summary: 'Creates and changes topics, users, ACLs and quotas to match a YAML or JSON file. It deletes nothing.',
  usage: 'naru apply FILE --bootstrap-server <host:port> [--dry-run]',
  flags,
  positionalMax: 1,
  run: async (argv) => {
    const { values, positional } = parseFlags(flags, argv, 1);
    const [path] = positional;
    if (path === undefined) throw new UsageError('name the file to apply, or - for standard input');
    const [{ readClusterFile }, { applyFile }, { loginsOf }, { reportOf, warningsOf }] = await Promise.all([
      import('../apply/local-files.ts'),
      import('../apply/apply.ts'),
      import('../apply/logins.ts'),
      import('../apply/report.ts'),
    ]);
    const file = readClusterFile(path, values['password-dir']);
    const interruption = new AbortController();
    const { signal } = interruption;
    const interrupt = (name: NodeJS.Signals): void => interruption.abort(name);
    return withClient(values, {}, async (client, settings) => {
      const admin = client.admin();
      const timeoutMs = Number(settings['default.api.timeout.ms']);
      const options = { ...values, runtime: createNodeRuntime(), signal, timeoutMs, onQuotaWait: quotaNotice() };
      process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
      const result = await applyFile(admin, loginsOf(settings), file, options);
      const codecs = file.topics.map(({ configs }) => configs.get('compression.type')?.value);
      if (result.mistakes.length === 0 && !signal.aborted) await warnOfUnusedCompression(admin, codecs, values);
      process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
      for (const warning of warningsOf(path, result)) process.stderr.write(`${warning}\n`);
      if (signal.aborted) return endBy(signal.reason, reportOf(path, result));
      if (result.mistakes.length > 0) throw new CommandError(reportOf(path, result));
      // No change is printed earlier, because a closed pipe would interrupt the command.
      process.stdout.write(`${reportOf(path, result)}\n`);
      return 0;
    });
  },
};

function quotaNotice(): () => void {
  let isDue = true;
  return () => {
    if (isDue) process.stderr.write('Waiting for the quota controller_mutation_rate.\n');
    isDue = false;
  };
}

/** A shell continues its script unless the signal itself ends the command. */
async function endBy(signal: NodeJS.Signals, report: string): Promise<number> {
  await new Promise((resolve) => process.stderr.write(`${report}\n`, resolve));
  process.kill(process.pid, signal);
  // The first process of a container ignores the signal.
  return 128 + constants.signals[signal];
}
