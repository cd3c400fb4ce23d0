import type { Client } from '@naru/client';
import { Unavailable } from '../../harness/installed.ts';
import type { CheckList } from '../check-list.ts';
import type { OwnSuite } from '../suite.ts';
import type { Command, PreparedClient, ThirdPartyClient } from '../third-party-client.ts';
import type { Access } from './access.ts';
import { checkRefusals } from './refusals.ts';
import { type SecuredCluster, startSecuredCluster } from './secured-cluster.ts';

/** The number of clients that run concurrently. */
const clientsAtOnce = 3;

interface Job {
  readonly client: ThirdPartyClient;
  readonly accesses: readonly Access[];
}

/**
 * Tests clients on each type of listener and with each SASL mechanism. Each client produces records and consumes them
 * in a group. The first suite covers every client and every mechanism at least once. The second suite covers all other
 * combinations.
 */
export function securityMatrix(
  clients: readonly ThirdPartyClient[],
  refused: readonly ThirdPartyClient[],
): readonly [OwnSuite, OwnSuite] {
  const suite = (name: string, isSample: boolean, tried: readonly ThirdPartyClient[] = []): OwnSuite => ({
    name,
    runAlone: async (list) => {
      await using cluster = await startSecuredCluster();
      const jobs = clients.map((client, row) => {
        const isInSample = (column: number): boolean => column % clients.length === row % cluster.accesses.length;
        const accesses = cluster.accesses.filter((_, column) => isInSample(column) === isSample);
        return { client, accesses };
      });
      const working = Array.from({ length: clientsAtOnce }, () => work(jobs, cluster, list));
      await Promise.all([...working, ...tried.map((client) => tryRefusals(client, cluster, list))]);
      return '';
    },
  });
  return [suite('security', true, refused), suite('security-matrix', false)];
}

async function work(jobs: Job[], cluster: SecuredCluster, list: CheckList): Promise<void> {
  for (let job = jobs.shift(); job !== undefined; job = jobs.shift()) {
    const { name } = job.client;
    // A failure does not stop the other clients.
    await examine(job, cluster, list).catch((error: Error) => list.verdict(name, false, error.message));
  }
}

async function examine({ client, accesses }: Job, cluster: SecuredCluster, list: CheckList): Promise<void> {
  const prepared = await prepare(client, list);
  if (prepared === undefined) return;
  const { servers, sdk } = cluster;
  const topicOf = (access: Access): string => `${access.protocol}.${access.mechanism ?? 'none'}.${client.name}`;
  await using admin = sdk.admin();
  await admin.createTopics(accesses.map((access) => ({ name: topicOf(access), partitions: 1 })));
  const commands = accesses.map((access) => commandsOf(access, servers[access.protocol], topicOf(access)));
  const results = [...(await prepared.run(servers.PLAINTEXT, commands.flat()))];
  for (const access of accesses) {
    const own = results.splice(0, commands[0]?.length);
    const title = `${client.name}: ${[access.protocol, access.mechanism].filter(Boolean).join(' with ')}`;
    const failed = own.find((result) => !('value' in result));
    const read = own.at(-1);
    if (failed !== undefined) list.record(title, failed);
    else if (!(read && 'value' in read && JSON.stringify(read.value).includes('"value":"v"'))) {
      list.verdict(title, false, `it has read ${JSON.stringify(read)}`);
    } else list.verdict(title, await hasCommitted(sdk, topicOf(access)), 'the group has no committed offset');
  }
}

async function tryRefusals(client: ThirdPartyClient, cluster: SecuredCluster, list: CheckList): Promise<void> {
  const prepared = await prepare(client, list);
  if (prepared !== undefined) await checkRefusals(client.name, prepared, cluster, list);
}

/** Returns undefined, and records the reason, if the client is not available. */
async function prepare(client: ThirdPartyClient, list: CheckList): Promise<PreparedClient | undefined> {
  try {
    return await client.prepare();
  } catch (error) {
    if (!(error instanceof Unavailable)) throw error;
    list.record(client.name, { unsupported: error.message });
    return undefined;
  }
}

function commandsOf(access: Access, servers: string, topic: string): readonly Command[] {
  const records = [{ key: 'k', value: 'v' }];
  return [
    { do: 'connect', servers, access },
    { do: 'produce', topic, acks: -1, codec: 'none', idempotent: false, records },
    { do: 'consumeInGroup', topic, group: topic, count: 1, protocol: 'classic' },
  ];
}

async function hasCommitted(sdk: Client, group: string): Promise<boolean> {
  await using admin = sdk.admin();
  const offsets = await admin.listConsumerGroupOffsets(group);
  return offsets.length === 1 && offsets[0]?.offset === 1n;
}
