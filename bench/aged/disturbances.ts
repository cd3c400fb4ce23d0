import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, createSecureContext } from 'node:tls';
import { apis, clientProof, type ScramKeys, saltPassword, scramKeys } from '@naru/kafka-protocol';
import { type DeployedCluster, type Node, patiently } from '../../tests/harness/aged/cluster.ts';
import { fetchOffsets } from '../../tests/harness/aged/requests.ts';
import { namesOf } from '../../tests/harness/aged/state.ts';
import { host, inParallel, Line, patienceMs, retry, type Wire } from '../../tests/harness/aged/wire.ts';
import { range } from '../../tests/harness/expensive-requests.ts';
import { waitUntil } from '../../tests/harness/wait.ts';

interface Stage {
  readonly cluster: DeployedCluster;
  readonly size: number;
  readonly recoveryMs: number;
  /** Measures the work, but not what precedes and follows it. A string that the work returns becomes a note. */
  measure(work: () => Promise<unknown>): Promise<void>;
}

type Subscription = { subscribedTopicNames: string[] } | { subscribedTopicRegex: string };

/** A member of a group with `group.protocol=consumer`, which accepts every assignment. */
function memberOf(wire: Wire, groupId: string, subscription: Subscription) {
  const identity = { groupId, memberId: randomUUID(), rebalanceTimeoutMs: patienceMs };
  let memberEpoch = 0;
  let assignment: Awaited<ReturnType<typeof send>>['assignment'] & object = { topicPartitions: [] };
  const send = (request: { memberEpoch: number }) =>
    retry(async () =>
      wire.call(await wire.coordinator('group', groupId), apis.consumerGroupHeartbeat, 1, { ...identity, ...request }),
    );
  return {
    /** Returns the number of its partitions. */
    async heartbeat(): Promise<number> {
      const response = await send({ memberEpoch, ...assignment, ...(memberEpoch === 0 && subscription) });
      memberEpoch = response.memberEpoch;
      assignment = response.assignment ?? assignment;
      return assignment.topicPartitions.flatMap(({ partitions }) => partitions).length;
    },
    leave: () => send({ memberEpoch: -1 }),
  };
}

/** Sends heartbeats until every member has a partition, and all together have `total`. */
async function settle(members: readonly ReturnType<typeof memberOf>[], total: number): Promise<void> {
  const isSettled = async (): Promise<boolean> => {
    const counts = await Promise.all(members.map((member) => member.heartbeat()));
    return !counts.includes(0) && counts.reduce((sum, count) => sum + count) === total;
  };
  assert(await waitUntil(isSettled, patienceMs, 2_000), 'the members did not receive their partitions');
}

async function largeGroup({ cluster, size, measure }: Stage): Promise<void> {
  // At the full size, these are 1,002 partitions.
  const subscribedTopicNames = namesOf('topic', Math.min(334, 2_000 * size));
  const partitions = 3 * subscribedTopicNames.length;
  const members = range(Math.min(500, partitions)).map(() => memberOf(cluster.wire, 'large', { subscribedTopicNames }));
  await measure(async () => {
    await settle(members, partitions);
    await Promise.all(members.map((member) => member.leave()));
  });
}

async function patterns({ cluster, measure }: Stage): Promise<void> {
  const members = range(50).map((i) =>
    memberOf(cluster.wire, `pattern-${i}`, { subscribedTopicRegex: `topic-0|.*\\.team-${i}\\..*` }),
  );
  await settle(members, 3 * members.length);
  await measure(async () => {
    await cluster.createTopics(['unrelated'], 1);
    await sleep(1_000);
    await settle(members, 3 * members.length);
  });
  await Promise.all(members.map((member) => member.leave()));
}

async function logins({ cluster, size, measure }: Stage): Promise<void> {
  const [user, password, mechanism] = ['user', randomUUID(), 'SCRAM-SHA-512'] as const;
  await cluster.client.admin().alterUserScramCredentials([{ user, mechanism, password }], patiently).orThrow();
  const secureContext = createSecureContext({ ca: readFileSync(join(cluster.directory, 'ca.pem')) });
  using sockets = new DisposableStack();
  // The SDK would hash the password for each client, on the cores that the brokers need.
  let keys: ScramKeys | undefined;
  let attempts = 0;
  const logIn = async (): Promise<void> => {
    attempts++;
    const line = new Line(connect({ host, port: cluster.port('secure', 1), secureContext }));
    sockets.defer(() => line.socket.destroy());
    const exchange = async (text: string): Promise<string> =>
      Buffer.from((await line.call(apis.saslAuthenticate, 2, { authBytes: Buffer.from(text) })).authBytes).toString();
    await line.call(apis.saslHandshake, 1, { mechanism });
    const first = `n=${user},r=${randomUUID()}`;
    const challenge = await exchange(`n,,${first}`);
    const [nonce, salt = '', iterations] = challenge.split(',').map((field) => field.slice(2));
    keys ??= scramKeys(
      mechanism,
      saltPassword(mechanism, password, { salt: Buffer.from(salt, 'base64'), iterations: Number(iterations) }),
    );
    const final = `c=biws,r=${nonce}`;
    const proof = clientProof(mechanism, keys, [first, challenge, final].join());
    await exchange(`${final},p=${Buffer.from(proof).toString('base64')}`);
  };
  const count = Math.ceil(3_000 * size);
  await measure(async () => {
    await inParallel(count, count, () => retry(logIn));
    return `${attempts - count} of ${attempts} connections were closed`;
  });
}

/** The setting needs a restart. The first check of the ids is delayed until the brokers have recovered. */
async function idExpiry({ cluster, recoveryMs, measure }: Stage): Promise<void> {
  const { brokers } = cluster;
  await cluster.stop('SIGKILL', brokers);
  await cluster.start(brokers, {
    'transactional.id.expiration.ms': 1_000,
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': Math.ceil(recoveryMs + 10_000),
  });
  await listTransactions(cluster, ['Ongoing']);
  const count = await cluster.metric('naru_transactional_ids');
  assert(count > 0, 'the transactional ids expired before the measurement');
  await measure(async () => {
    const haveExpired = async (): Promise<boolean> => (await cluster.metric('naru_transactional_ids')) === 0;
    assert(await waitUntil(haveExpired, patienceMs, 15_000), 'the transactional ids did not expire');
    return `${count} ids, with scrapes`;
  });
}

export function listTransactions({ wire, ports }: DeployedCluster, stateFilters: string[] = []): Promise<unknown> {
  return Promise.all(
    ports.map((port) =>
      retry(() => wire.call(port, apis.listTransactions, 0, { stateFilters, producerIdFilters: [] })),
    ),
  );
}

/** In the order in which they run. The last one destroys state. */
export const disturbances: Readonly<Record<string, (stage: Stage) => Promise<void>>> = {
  // This covers the console's samples, and the checks of transactional ids, offsets and retention.
  idle: ({ measure }) => measure(() => sleep(21_000)),
  scrape: ({ cluster, measure }) =>
    measure(async () => {
      for (const node of cluster.nodes) await cluster.get(node, 'metrics');
    }),
  console: ({ cluster, measure }) =>
    measure(async () => {
      for (const view of ['overview', 'topics?sizes=true', 'groups?lag=true'])
        await cluster.get(cluster.brokers[0] as Node, `console/api/${view}`);
    }),
  'list-transactions': ({ cluster, measure }) => measure(() => listTransactions(cluster)),
  'offset-fetch': ({ cluster, size, measure }) =>
    measure(() => fetchOffsets(cluster.wire, namesOf('group', 35_000 * size))),
  patterns,
  'large-group': largeGroup,
  logins,
  'id-expiry': idExpiry,
};
