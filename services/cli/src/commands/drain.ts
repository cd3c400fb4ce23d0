import { join } from 'node:path';
import type { Admin } from '@naru/client';
import { quoted } from '@naru/observability';
import { type Command, CommandError } from '../command.ts';
import { bootstrapFlags, withClient } from '../connection.ts';
import { type FlagValues, parseFlags, UsageError } from '../flags.ts';
import { installation } from '../installation.ts';
import { allPartitions, giveUp, isOn, leaderlessText } from '../reassign/lost-partitions.ts';
import { brokerIdsOf, checkRebalanceFlags, rebalanceFlags } from '../reassign/rebalance-flags.ts';
import { runRebalance } from '../reassign/rebalance-run.ts';

const flags = {
  ...bootstrapFlags,
  ...rebalanceFlags,
  'give-up': {
    kind: 'list',
    value: 'topic-0,…',
    doc: 'Partitions without a leader that continue without the drained brokers; the records that only these hold are lost',
  },
} as const;
const positionalMax = 1_000;

type Values = FlagValues<typeof flags>;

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
    if (!values.status && !values.cancel) {
      if (brokers.length === 0) throw new UsageError('specify the id of a broker: naru drain 2');
      return withClient(values, {}, (client) => drain(client.admin(), brokers, values));
    }
    if (values['give-up'].length > 0) throw new UsageError('--give-up cannot be combined with --status or --cancel');
    const goal = brokers.length === 0 ? ({ kind: 'rebalance' } as const) : ({ kind: 'drain', brokers } as const);
    return withClient(values, {}, (client) => runRebalance(client.admin(), goal, values));
  },
};

async function drain(admin: Admin, brokers: readonly number[], values: Values): Promise<number> {
  const names = values['give-up'].flatMap((list) => list.split(','));
  if (names.length > 0) await giveUp(admin, brokers, names, values);
  const remaining = names.length > 0 ? await stillInUse(admin, brokers) : brokers;
  const isFinal = !values['dry-run'] && !values['no-wait'];
  if (remaining.length > 0) {
    const status = await runRebalance(admin, { kind: 'drain', brokers: remaining, skipLeaderless: true }, values);
    if (status !== 0) return status;
    const partitions = (await allPartitions(admin)).filter((partition) => isOn(remaining, partition));
    const leaderless = partitions.filter(({ leader }) => leader === undefined);
    if (leaderless.length > 0)
      throw new CommandError(leaderlessText(leaderless, brokers, commandLine(brokers, values)));
    if (isFinal) await checkDrained(admin, remaining);
  }
  for (const id of isFinal ? brokers : []) {
    process.stdout.write(`To remove broker ${id}, stop it and run 'naru kafka-cluster unregister --id ${id}'.\n`);
  }
  return 0;
}

/** A plan refuses a broker that is offline and empty, because its id is usually a mistake. */
async function stillInUse(admin: Admin, brokers: readonly number[]): Promise<number[]> {
  const [partitions, cluster] = await Promise.all([allPartitions(admin), admin.describeCluster()]);
  const used = new Set([...partitions.flatMap(({ replicas }) => replicas), ...cluster.brokers.map(({ id }) => id)]);
  return brokers.filter((id) => used.has(id));
}

/** A partition that the plan has left out may have a leader by now, and its records are then only on these brokers. */
async function checkDrained(admin: Admin, brokers: readonly number[]): Promise<void> {
  const { drainedBrokers = [] } = (await admin.rebalancer.progress()) ?? {};
  const keeping = brokers.find((id) => !drainedBrokers.includes(id));
  if (keeping === undefined) return;
  throw new CommandError(
    `Broker ${keeping} keeps partitions that had no leader when the drain began. Repeat the drain.`,
  );
}

/** This drain as the user can paste it. `naru` need not be in the PATH. */
function commandLine(brokers: readonly number[], values: Values): string {
  const sudo = process.env.SUDO_USER !== undefined && process.getuid?.() === 0 ? ['sudo'] : [];
  const kept = [...Object.keys(bootstrapFlags), 'throttle', 'disable-rack-aware'].flatMap((name) => {
    const value = values[name as keyof Values];
    return typeof value === 'string' ? [`--${name}`, value] : value === true ? [`--${name}`] : [];
  });
  return [...sudo, join(installation(), 'bin', 'naru'), 'drain', ...brokers.map(String), ...kept].map(quoted).join(' ');
}
