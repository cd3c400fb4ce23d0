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
    const [{ readClusterFile }, { applyFile }, { loginsOf }, { reportOf }] = await Promise.all([
      import('../apply/local-files.ts'),
      import('../apply/apply.ts'),
      import('../apply/logins.ts'),
      import('../apply/report.ts'),
    ]);
    const file = readClusterFile(path, values['password-dir']);
    const result = await withClient(values, {}, async (client, settings) => {
      const admin = client.admin();
      const applied = await applyFile(admin, loginsOf(settings), file, values);
      const codecs = file.topics.map(({ configs }) => configs.get('compression.type')?.value);
      if (applied.mistakes.length === 0) await warnOfUnusedCompression(admin, codecs);
      return applied;
    });
    // Nothing is printed earlier, because a closed pipe ends the process with status 0.
    if (result.mistakes.length > 0) throw new CommandError(reportOf(path, result));
    process.stdout.write(`${reportOf(path, result)}\n`);
    return 0;
  },
};
