import type { Admin } from '@naru/client';
import { type Command, CommandError } from '../command.ts';
import { bootstrapFlags, withClient } from '../connection.ts';
import { parseFlags, UsageError } from '../flags.ts';
import { cancelAll } from '../reassign/other-moves.ts';
import { brokerIdsOf, checkRebalanceFlags, rebalanceFlags } from '../reassign/rebalance-flags.ts';
import { runRebalance } from '../reassign/rebalance-run.ts';
import { topicPattern } from '../topic-pattern.ts';

const flags = {
  ...bootstrapFlags,
  topic: { kind: 'value', value: 'pattern', doc: 'Count and move only the topics that match (default: all topics)' },
  include: { kind: 'list', value: 'broker', doc: 'A drained broker that receives replicas again' },
  ...rebalanceFlags,
  'cancel-all': { kind: 'switch', doc: 'Cancel all moves, also the reassignments that other tools have started' },
} as const;

export const command: Command<typeof flags> = {
  name: 'rebalance',
  summary: 'Spreads bytes and leaders evenly over the brokers and their data directories, and replicas over the racks.',
  usage: 'naru rebalance --bootstrap-server <host:port> [--dry-run|--status|--cancel] [flags]',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    checkRebalanceFlags(values);
    const include = brokerIdsOf(values.include);
    if (values['cancel-all']) {
      const other = (['dry-run', 'status', 'throttle', 'topic', 'disable-rack-aware'] as const).find(
        (flag) => values[flag],
      );
      if (other !== undefined || include.length > 0)
        throw new UsageError(`--cancel-all cannot be combined with --${other ?? 'include'}`);
      return withClient(values, {}, (client) => cancelAll(client.admin()));
    }
    return withClient(values, {}, async (client) => {
      const admin = client.admin();
      const topics = values.topic === undefined ? undefined : await matchingTopics(admin, values.topic);
      return runRebalance(admin, { kind: 'rebalance', topics, include }, values);
    });
  },
};

async function matchingTopics(admin: Admin, text: string): Promise<string[]> {
  const pattern = topicPattern('topic', text);
  const topics = (await admin.listTopics({ includeInternal: true })).filter(({ name }) => pattern.test(name));
  if (topics.length === 0) throw new CommandError(`No topic matches '${text}'.`);
  return topics.map(({ name }) => name);
}
