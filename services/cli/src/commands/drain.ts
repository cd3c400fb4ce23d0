import type { Command } from '../command.ts';
import { bootstrapFlags, withClient } from '../connection.ts';
import { parseFlags, UsageError } from '../flags.ts';
import { brokerIdsOf, checkRebalanceFlags, rebalanceFlags } from '../reassign/rebalance-flags.ts';
import { runRebalance } from '../reassign/rebalance-run.ts';

const flags = { ...bootstrapFlags, ...rebalanceFlags } as const;
const positionalMax = 1_000;

export const command: Command<typeof flags> = {
  name: 'drain',
  summary: 'Moves all replicas off brokers, so that the brokers can be removed.',
  usage: 'naru drain <broker>... --bootstrap-server <host:port> [--dry-run|--status|--cancel] [flags]',
  flags,
  positionalMax,
  run: async (argv) => {
    const { values, positional } = parseFlags(flags, argv, positionalMax);
    checkRebalanceFlags(values);
    const brokers = brokerIdsOf(positional);
    const isControl = values.status || values.cancel;
    if (brokers.length === 0 && !isControl) throw new UsageError('specify the id of a broker: naru drain 2');
    const goal = brokers.length === 0 ? ({ kind: 'rebalance' } as const) : ({ kind: 'drain', brokers } as const);
    const status = await withClient(values, {}, (client) => runRebalance(client.admin(), goal, values));
    if (status !== 0 || isControl || values['dry-run'] || values['no-wait']) return status;
    for (const id of brokers) {
      process.stdout.write(`To remove broker ${id}, stop it and run 'naru kafka-cluster unregister --id ${id}'.\n`);
    }
    return 0;
  },
};
