// The user's own cluster and the disposable one are mocks on the loopback interface, which record their requests.
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { isInstalled, run } from '../../../harness/processes.ts';
import { type Cluster, namedCluster } from './cluster.ts';

const ask = ['kubectl', 'get', '--raw', '/version'];

/** Makes `production` the current context in every place where kubectl looks for one. */
async function userWithTwoClusters() {
  const home = mkdtempSync(join(tmpdir(), 'naru-home-'));
  const asked: string[] = [];
  const serve = async (name: string) => {
    const server = createServer((_, response) => response.end(`${asked.push(name)}`)).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    return { name, cluster: { server: `http://127.0.0.1:${(server.address() as AddressInfo).port}` } };
  };
  const clusters = await Promise.all(['production', 'disposable'].map(serve));
  const contexts = clusters.map(({ name }) => ({ name, context: { cluster: name } }));
  const file = join(home, '.kube/config');
  mkdirSync(join(home, '.kube'));
  writeFileSync(file, JSON.stringify({ 'current-context': 'production', clusters, contexts }));
  for (const [name, value] of Object.entries({ HOME: home, KUBECONFIG: file, NARU_KUBE_CACHE: home, TMPDIR: home }))
    vi.stubEnv(name, value);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(home, { recursive: true });
  });
  const names = { NARU_KUBE_CONFIG: file, NARU_KUBE_CONTEXT: 'disposable', NARU_KUBE_LOAD: 'kubectl get --raw' };
  return { asked, names };
}

describe.skipIf(!(await isInstalled('kubectl')))("the user's current context", { timeout: 60_000 }, () => {
  test('is not reached from a named cluster, even by its name', async () => {
    const { asked, names } = await userWithTwoClusters();
    const { entrance, load } = (await namedCluster(names)) as Cluster;
    await run('env', [...entrance, ...ask]);
    await run('env', [...entrance, ...ask, '--context=production']);
    await load('/image.tar');
    expect([...new Set(asked)]).toEqual(['disposable']);
    await run('env', ask);
    expect(asked.at(-1)).toBe('production');
  });

  test('does not replace a missing or wrong name', async () => {
    const { names } = await userWithTwoClusters();
    expect(await namedCluster({ KUBECONFIG: names.NARU_KUBE_CONFIG })).toBeUndefined();
    for (const name of Object.keys(names)) {
      for (const value of [undefined, ''])
        await expect(namedCluster({ ...names, [name]: value })).rejects.toThrow('set all of');
    }
    for (const name of ['NARU_KUBE_CONFIG', 'NARU_KUBE_CONTEXT'])
      await expect(namedCluster({ ...names, [name]: 'misspelled' })).rejects.toThrow('misspelled');
  });

  test('does not replace an own cluster that is not running', async () => {
    const { asked } = await userWithTwoClusters();
    const { stderr } = await run(join(import.meta.dirname, 'cluster.sh'), ['hub', ...ask]);
    expect([stderr, asked]).toEqual([expect.stringContaining('no cluster is running'), []]);
  });
});
