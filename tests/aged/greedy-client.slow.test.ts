import { randomUUID } from 'node:crypto';
import { apis } from '@naru/kafka-protocol';
import { expect, test } from 'vitest';
import { DeployedCluster, patiently } from '../harness/aged/cluster.ts';
import { batchOf, commit, initProducer, produce } from '../harness/aged/requests.ts';
import { namesOf } from '../harness/aged/state.ts';
import { chunks, inParallel, Retriable, retry, Wire } from '../harness/aged/wire.ts';
import { mebibyte, range } from '../harness/expensive-requests.ts';
import { runTool } from '../harness/processes.ts';
import { Application } from './application.ts';

const heapMiB = Number(process.env.NARU_AGED_HEAP_MIB ?? 128);
/** No topic, group or id contains this name, so the doctor can only know it as a client id. */
const clientId = 'greedy-client';
const topic = 'shared';

/** The heap that one step asks for. */
const stepBytes = 24 * 420 + 3_900 + 300;

function step(wire: Wire, i: number): Promise<unknown>[] {
  return [
    initProducer(wire).then((id) => produce(wire, topic, batchOf(['value'], Date.now(), id))),
    commit(wire, `extra-${i}`, { topics: [topic], partitions: range(12) }),
    initProducer(wire, `extra-${i}`),
  ];
}

/** Returns the number of requests for each outcome. A refusal must be retriable, and is not repeated. */
async function grow(wire: Wire, steps: number): Promise<Record<string, number>> {
  const outcomes: Record<string, number> = {};
  await inParallel(steps, 100, async (i) => {
    for (const result of await Promise.allSettled(step(wire, i))) {
      if (result.status === 'rejected' && !(result.reason instanceof Retriable)) throw result.reason;
      const outcome = result.status === 'rejected' ? result.reason.message : 'accepted';
      outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
    }
  });
  wire.disconnect();
  return outcomes;
}

async function deleteGroupsAndTopics({ client, wire, ports }: DeployedCluster): Promise<void> {
  const isExtra = (name: string): boolean => name.startsWith('extra-');
  for (const port of ports) {
    await retry(async () => {
      const { groups } = await wire.call(port, apis.listGroups, 3, {});
      for (const groupsNames of chunks(groups.map(({ groupId }) => groupId).filter(isExtra), 100))
        await wire.call(port, apis.deleteGroups, 2, { groupsNames });
    });
  }
  await client.admin().deleteTopics([topic], patiently).orThrow();
}

// `growth/` tries every API on one broker. Here, replicas and the reserves of three brokers take part.
test.for([
  ['producers, groups and transactional ids', false],
  ['state under a new client id for each request', true],
] as const)('a client asks for three times the heap in %s', { timeout: 1_800_000 }, async ([name, changesClientId]) => {
  await using cluster = await DeployedCluster.prepare({ heapMiB });
  await using application = new Application(cluster);
  using wire = new Wire(cluster.ports, changesClientId ? randomUUID : () => clientId);
  await cluster.survive(async () => {
    await cluster.start();
    await cluster.createTopics([topic], 24);
    await application.start();
    await cluster.waitUntilInSync();

    const steps = Math.ceil((3 * heapMiB * mebibyte) / stepBytes);
    const outcomes = await grow(wire, steps);
    console.error(name, outcomes);
    expect(outcomes.accepted).toBeGreaterThan(0);
    const doctor = async (): Promise<string> =>
      (await runTool('naru', ['doctor', '--json', '--bootstrap-server', cluster.bootstrapServers])).stdout;
    const owner = changesClientId ? '' : clientId;
    await expect
      .poll(doctor, { timeout: 60_000, interval: 3_000 })
      .toMatch(new RegExp(`^(?=.*memory-(filling|full)).*${owner}`, 's'));
    await application.check();
    await application.restart();

    await deleteGroupsAndTopics(cluster);
    // These groups reach every coordinator.
    for (const groupId of namesOf('new', 50))
      await retry(() => commit(wire, groupId, { topics: ['application'], partitions: [0] }));
    await application.checkFromStart();
  });
});
