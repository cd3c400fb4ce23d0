import { describe, expect, test } from 'vitest';
import { PostgresServer } from '../../../connect/database/postgres-server.ts';
import { serverFor } from '../../../connect/oracle/values-route.ts';
import { Dice } from '../../../schema-registry/oracle/dice.ts';
import type { Observations, Pair } from '../compare.ts';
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
import { type Pipeline, pipelines } from './pipeline-cases.ts';
import { runPipelines } from './running-pipelines.ts';

/** More would exceed the server's limits of sessions and slots. */
const capturesMax = 12;

describe.skipIf(!hasOracles)('upgrades of running pipelines', { timeout: comparisonTimeoutMs }, () => {
  const postgres = serverFor(() => PostgresServer.start());

  /** Compares each run of the current code with that of the last release, for the pipelines that worked with it. */
  async function upgrade(all: readonly Pipeline[], path: readonly Code[]): Promise<Pair[]> {
    if (all.length === 0) return [];
    const some = all.slice(0, capturesMax);
    const last = path.indexOf(current) - 1;
    const [before, ...later] = (await runPipelines(postgres(), some, path)).slice(last);
    const working = some.filter(({ name }) => before![`failed tasks of ${name}`] === '');
    expect(working.length).toBeGreaterThanOrEqual(some.length / 2);
    const select = (observed: Observations): Observations =>
      Object.fromEntries(Object.entries(observed).filter(([key]) => working.some(({ name }) => key.endsWith(name))));
    const pairs = later.map((after) => ({
      version: path[last]!.version,
      before: select(before!),
      after: select(after),
    }));
    return [...pairs, ...(await upgrade(all.slice(capturesMax), path))];
  }

  test('keys, rows and columns stay the same after an upgrade from each release, and through all of them', async () => {
    // Release 0.4.0 needs two senders for each snapshot.
    await postgres().query(`ALTER SYSTEM SET max_wal_senders = ${3 * capturesMax}`);
    await postgres().stop();
    await postgres().start();
    const all = pipelines(new Dice(String(seed)), size);
    const [oldest, ...others] = releasedCode();
    // After a restart, the current code finds the offsets that it has written itself.
    const pairs = await upgrade(all, [oldest!, current, current]);
    for (const code of others) pairs.push(...(await upgrade(all, [code, current])));
    const chained = all.filter(({ name }) => /^JsonConverter|^ProtobufConverter\(\)/.test(name));
    for (const i of others.keys())
      pairs.push(...(await upgrade(chained, [oldest!, ...others.slice(0, i + 1), current])));
    expectListed('pipelines', pairs);
  });
});
