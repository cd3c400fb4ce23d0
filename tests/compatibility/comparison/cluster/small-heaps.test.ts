// A generated application runs on nodes that others have filled. Release 0.5.0 has no budget of memory, and so shows
// what fits. Earlier releases would add nothing to that.

import { aclToKafka, apis } from '@naru/kafka-protocol';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { commit } from '../../../harness/aged/requests.ts';
import { SmallCluster } from '../../../harness/aged/small-cluster.ts';
import { Wire } from '../../../harness/aged/wire.ts';
import { range } from '../../../harness/expensive-requests.ts';
import { isBefore, type Observations, type Pair } from '../compare.ts';
import {
  type Code,
  comparisonTimeoutMs,
  current,
  expectListed,
  hasOracles,
  releasedCode,
  seed,
  size,
} from '../probe.ts';
import {
  type Application,
  applications,
  isServed,
  partitionsCount,
  runApplication,
  topic,
} from './small-application.ts';

interface Scenario {
  readonly name: string;
  readonly brokersMiB: readonly number[];
  readonly coordinatorMiB?: number;
  /** The first broker does not return after its crash. */
  readonly isFailover?: boolean;
  /** Replaces generated counts, for a larger heap. */
  readonly application?: Application;
  /** This many steps fill about three quarters of the smallest heap. */
  readonly steps: number;
  fill(wire: Wire, step: number): Promise<unknown>;
}

const settings = {
  'offsets.topic.num.partitions': 2,
  'transaction.state.log.num.partitions': 2,
  'transaction.state.log.min.isr': 1,
  'min.insync.replicas': 1,
};

function createTopic(wire: Wire, name: string, count: number, brokerIds: number[]): Promise<unknown> {
  const assignments = range(count).map((partitionIndex) => ({ partitionIndex, brokerIds }));
  const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments }];
  return wire.call(wire.any(), apis.createTopics, 7, { topics, timeoutMs: 60_000 });
}

function addGroup(wire: Wire, step: number): Promise<unknown> {
  return commit(wire, `old-${step}`, {
    topics: [topic],
    partitions: range(partitionsCount),
    metadata: 'x'.repeat(4_000),
  });
}

function addAcls(wire: Wire, step: number): Promise<unknown> {
  const rule = { resourceType: 'group', patternType: 'literal', host: '*', operation: 'read', permission: 'allow' };
  const creations = range(200).map((i) => {
    const acl = aclToKafka({ ...rule, resourceName: `old-${step}-${i}`.padEnd(240, 'x'), principal: 'User:old' });
    return { ...acl, resourcePatternType: acl.patternType };
  });
  return wire.call(wire.any(), apis.createAcls, 3, { creations });
}

const scenarios: readonly Scenario[] = [
  { name: 'partitions', brokersMiB: [96], steps: 44, fill: (wire, i) => createTopic(wire, `old-${i}`, 100, [1]) },
  { name: 'a failover', brokersMiB: [96, 96], isFailover: true, steps: 560, fill: addGroup },
  {
    name: 'a coordinator',
    brokersMiB: [1_024],
    coordinatorMiB: 48,
    application: { producers: 200 },
    steps: 100,
    fill: addAcls,
  },
];

async function observe(code: Code, scenario: Scenario, application: Application): Promise<Observations> {
  const { name, brokersMiB, coordinatorMiB = 400, isFailover } = scenario;
  const sized = (heapMiB: number) => ({ root: code.root, heapMiB });
  await using cluster = await SmallCluster.prepare(sized(coordinatorMiB), brokersMiB.map(sized), settings);
  using wire = new Wire(cluster.ports, () => 'filler');
  await cluster.start();
  await createTopic(
    wire,
    topic,
    partitionsCount,
    brokersMiB.map((_, i) => i + 1),
  );
  let step = 0;
  while (step < scenario.steps && (await isServed(cluster, () => scenario.fill(wire, step)))) step++;

  const observed: Record<string, string> = {};
  const run = async (moment: string): Promise<void> => {
    for (const [kind, outcome] of await runApplication(cluster, { ...application, ...scenario.application }))
      observed[`${name}, ${moment}: ${kind} of ${Object.values(application).join('/')}`] = outcome;
  };
  await run('at first');
  await cluster.brokers[0]?.kill();
  if (!isFailover) await cluster.start();
  await run('after a crash');
  await run('after its own restart');
  return observed;
}

async function observeAll(code: Code): Promise<Observations> {
  const observed: Observations = {};
  for (const [i, scenario] of scenarios.entries())
    for (const application of fc.sample(applications, { seed: seed + i, numRuns: size }))
      Object.assign(observed, await observe(code, scenario, application));
  return observed;
}

test.skipIf(!hasOracles)(
  'small heaps serve what earlier releases serve',
  { timeout: comparisonTimeoutMs },
  async () => {
    const after = await observeAll(current);
    const pairs: Pair[] = [];
    for (const code of releasedCode().filter(({ version }) => !isBefore(version, '0.5.0')))
      pairs.push({ version: code.version, before: await observeAll(code), after });
    expect(Object.keys(after).filter((key) => after[key] !== 'served')).toEqual([]);
    expectListed('small heaps', pairs);
  },
);
