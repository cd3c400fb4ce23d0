import type { Admin, TopicDescription } from '@naru/client';
import type { Command } from '../command.ts';
import { bootstrapFlags, controllerFlag, withClient } from '../connection.ts';
import { parseFlags, remark, UsageError, wholeNumber } from '../flags.ts';
import { printTable } from '../table.ts';

const flags = {
  ...bootstrapFlags,
  config: { kind: 'value', value: 'file', doc: 'Former name of --command-config' },
  id: { kind: 'value', value: 'broker', doc: 'With unregister: id of the stopped broker that will not return' },
  'include-fenced-brokers': { kind: 'switch', doc: 'With list-endpoints: also list the brokers that are down' },
  ...controllerFlag,
} as const;

const actions = ['cluster-id', 'unregister', 'list-endpoints'] as const;

export const command: Command<typeof flags> = {
  name: 'kafka-cluster',
  summary:
    'Prints the cluster id or the running brokers, or unregisters a broker that will not return, so that it is assigned no replicas of new partitions.',
  usage: 'kafka-cluster.sh cluster-id|unregister|list-endpoints --bootstrap-server <host:port> [--id <broker>]',
  flags,
  actions,
  run: async (argv) => {
    const { values, positional } = parseFlags(flags, argv, 1);
    const action = actions.find((name) => name === positional[0]);
    if (action === undefined) throw new UsageError(`specify one of ${actions.join(', ')}`);
    if ((action === 'unregister') !== (values.id !== undefined)) {
      throw new UsageError('unregister needs --id, and the other actions do not take it');
    }
    const connection = { ...values, 'command-config': values['command-config'] ?? values.config };
    return withClient(connection, {}, async (client) => {
      const admin = client.admin();
      if (action === 'unregister') await unregister(admin, wholeNumber('id', values.id as string, 0));
      else if (action === 'list-endpoints') await listEndpoints(admin, values['include-fenced-brokers'] === true);
      else process.stdout.write(`Cluster ID: ${(await admin.describeCluster()).clusterId}\n`);
      return 0;
    });
  },
};

async function unregister(admin: Admin, id: number): Promise<void> {
  await admin.unregisterBroker(id);
  process.stdout.write(`Broker ${id} is no longer registered.\n`);
  // The broker is unregistered even if this user may not describe the topics.
  const topics = await admin
    .describeTopics()
    .settled()
    .catch((error: Error) => {
      remark(`cannot check whether broker ${id} still has replicas: ${error.message}`);
      return [];
    });
  for (const line of remainingReplicas(
    id,
    topics.flatMap((topic) => ('error' in topic ? [] : [topic])),
  ))
    remark(line);
}

const namesShownMax = 20;

/** Returns the warnings about partitions that are still assigned to an unregistered broker. */
function remainingReplicas(id: number, topics: readonly TopicDescription[]): string[] {
  const assigned = topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ replicas }) => replicas.includes(id))
      .map(({ partition, replicas }) => ({ name: `${name}-${partition}`, isOnly: replicas.length === 1 })),
  );
  const warning = (isOnly: boolean, what: string, fix: string): string[] => {
    const names = assigned.filter((one) => one.isOnly === isOnly).map(({ name }) => name);
    const more = names.length > namesShownMax ? ` and ${names.length - namesShownMax} more partitions` : '';
    const shown = `${names.slice(0, namesShownMax).join(', ')}${more}`;
    return names.length === 0 ? [] : [`WARNING: broker ${id} ${what} of ${shown}; ${fix}`];
  };
  return [
    ...warning(true, 'has the only replica', 'these partitions are offline until the broker returns with its data'),
    ...warning(false, 'still has a replica', `replace these replicas with 'naru drain ${id}'`),
  ];
}

async function listEndpoints(admin: Admin, includeFencedBrokers: boolean): Promise<void> {
  const { brokers } = await admin.describeCluster({ includeFencedBrokers });
  // Scripts rely on the columns that are printed without the flag.
  const state = <T>(cell: T): T[] => (includeFencedBrokers ? [cell] : []);
  const rows = brokers.map(({ id, host, port, rack, isFenced }) => {
    return [String(id), host, String(port), rack ?? 'null', ...state(isFenced ? 'fenced' : 'unfenced'), 'broker'];
  });
  const header = ['ID', 'HOST', 'PORT', 'RACK', ...state('STATE'), 'ENDPOINT_TYPE'];
  printTable([header, ...rows], [10, 20, 10, 10, ...state(10), 15]);
}
