// Each version runs its own cluster and its own clients. The probes share that cluster, because its start is slow.

import { join } from 'node:path';
import fc from 'fast-check';
import { beforeAll, describe, test } from 'vitest';
import { temporaryDirectory } from '../../archives.ts';
import { programFlags, restoreCluster } from '../../restored-cluster.ts';
import type { Observations } from '../compare.ts';
import {
  type Code,
  compareReleases,
  comparisonTimeoutMs,
  current,
  hasOracles,
  releasedCode,
  runProbe,
  seed,
  size,
} from '../probe.ts';
import { commandLines } from './command-lines.ts';
import { observeResponses } from './http-responses.ts';

const probes = ['http', 'commands', 'partitions'] as const;
type Observed = Record<(typeof probes)[number], Observations>;

const settings = [
  'console.write.enable=true',
  'auto.create.topics.enable=false',
  'offsets.topic.num.partitions=1',
  'transaction.state.log.num.partitions=1',
];

const sample = (kind: fc.Arbitrary<unknown>): unknown[] => fc.sample(kind, { seed, numRuns: 30 * size });
const keys = {
  string: ['', '\ud800', ...sample(fc.string({ unit: 'binary' }))],
  bytes: sample(fc.uint8Array({ maxLength: 40 })),
  integer: sample(fc.integer()),
  long: sample(fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })),
  json: sample(fc.dictionary(fc.string(), fc.oneof(fc.jsonValue({ maxDepth: 1 }), fc.bigInt()), { maxKeys: 3 })),
};

async function observe(code: Code): Promise<Observed> {
  await using temporary = await temporaryDirectory();
  const directory = temporary.path;
  const flags = [...programFlags, '--brokers=1', '--coordinators=1', '--override', ...settings];
  await using cluster = await restoreCluster(join(directory, 'cluster'), flags, code.root);
  const { bootstrapServers } = cluster;
  const run = (probe: string, input: object) => runProbe(new URL(`${probe}.probe.ts`, import.meta.url), code, input);
  return {
    http: await observeResponses(cluster),
    commands: await run('commands', { bootstrapServers, directory, commandLines }),
    partitions: await run('partitions', { bootstrapServers, directory, keys }),
  };
}

describe.skipIf(!hasOracles)('clusters of earlier releases', () => {
  const observed = new Map<string, Observed>();
  beforeAll(async () => {
    for (const code of [current, ...releasedCode()]) observed.set(code.version, await observe(code));
  }, comparisonTimeoutMs);

  test.each(probes)('give the same results: %s', (probe) =>
    compareReleases(probe, async ({ version }) => (observed.get(version) as Observed)[probe]),
  );
});
