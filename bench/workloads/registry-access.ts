import { Agent, request } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { startSharedCluster } from '../../tests/harness/shared-cluster.ts';
import type { Figure } from '../report.ts';

const pairs = 10_000;

/**
 * Compares the look-up of a schema by a user of the cluster with that by a user of the registry's file, to whom no ACLs
 * apply. The two take turns on one connection. Means include the waits for renewed permissions, which medians omit.
 */
export async function benchRegistryAccess(): Promise<Figure[]> {
  await using cluster = await startSharedCluster({ brokers: 1, services: ['schema-registry'] });
  await cluster.addUser('reader', ['read', { type: 'topic', name: 'shop.', patternType: 'prefixed' }]);
  const [ofFile, ofCluster] = [cluster.basic('admin'), cluster.basic('reader')];
  const agent = new Agent({ keepAlive: true, ca: cluster.ca });
  const send = (authorization: string, path = '/schemas/ids/1', body?: object): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const headers = { authorization, 'content-type': 'application/json' };
      request(cluster.url(8081) + path, { method: body ? 'POST' : 'GET', headers, agent })
        .on('response', (response) => response.resume().on('end', () => resolve(response.statusCode)))
        .on('error', reject)
        .end(JSON.stringify(body));
    });
  const lookUpMs = async (authorization: string): Promise<number> => {
    const startMs = performance.now();
    const status = await send(authorization);
    if (status !== 200) throw new Error(`the look-up has failed with status ${status}`);
    return performance.now() - startMs;
  };
  await send(ofFile, '/subjects/shop.orders-value/versions', { schema: '"string"' });
  for (let i = 0; i < pairs / 5; i++) await lookUpMs(i % 2 ? ofFile : ofCluster);
  let [withoutMs, withMs] = [0, 0];
  for (let i = 0; i < pairs; i++) {
    withoutMs += await lookUpMs(ofFile);
    withMs += await lookUpMs(ofCluster);
  }
  await sleep(5_000);
  const firstMs = await lookUpMs(ofCluster);
  // The permissions have just been fetched, so this is the longest delay.
  const revokedMs = performance.now();
  await cluster.admin.deleteAcls([{ entry: { principal: 'User:reader' } }]).orThrow();
  while ((await send(ofCluster)) === 200 && performance.now() - revokedMs < 60_000) await sleep(20);
  const revocation = (performance.now() - revokedMs) / 1_000;
  agent.destroy();
  return [
    { name: 'registry look-up without ACLs', value: withoutMs / pairs, unit: 'ms' },
    { name: 'registry look-up with ACLs', value: withMs / pairs, unit: 'ms' },
    {
      name: 'time that ACLs add to a registry look-up',
      value: 100 * (withMs / withoutMs - 1),
      unit: '%',
      aim: { value: 10, bound: 'at most' },
    },
    {
      name: "a user's first registry look-up after a pause, with the check of the password",
      value: firstMs,
      unit: 'ms',
    },
    {
      name: 'until the registry applies a revoked permission',
      value: revocation,
      unit: 's',
      aim: { value: 5, bound: 'at most' },
    },
  ];
}
