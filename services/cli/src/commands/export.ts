import type { Command } from '../command.ts';
import { bootstrapFlags, withClient } from '../connection.ts';
import { parseFlags } from '../flags.ts';

export const command: Command<typeof bootstrapFlags> = {
  name: 'export',
  summary: 'Prints the topics, users, ACLs and quotas of a cluster as a file for naru apply, without passwords.',
  usage: 'naru export --bootstrap-server <host:port> > cluster.yaml',
  flags: bootstrapFlags,
  run: async (argv) => {
    const { values } = parseFlags(bootstrapFlags, argv);
    const { exportCluster } = await import('../apply/export.ts');
    const { text, warnings } = await withClient(values, {}, (client) => exportCluster(client.admin(), values));
    for (const warning of warnings) process.stderr.write(`WARNING: ${warning}\n`);
    process.stdout.write(text);
    return 0;
  },
};
