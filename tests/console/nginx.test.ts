import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { findChromium, launchChromium } from '../harness/chromium.ts';
import { freePort } from '../harness/ports.ts';
import { Program } from '../harness/processes.ts';
import { waitUntil } from '../harness/wait.ts';
import { ApiClient } from './api-client.ts';
import { ConsoleTab, patience } from './console-browser.ts';
import { ConsoleCluster, passwords } from './console-cluster.ts';

const nginx = ['nginx', '/usr/sbin/nginx'].find((path) => spawnSync(path, ['-v']).status === 0);
const chromium = findChromium();

describe.skipIf(!nginx || process.platform !== 'linux')(
  'behind nginx, which ends TLS and uses the brokers in turn',
  { timeout: 180_000 },
  () => {
    const parts = new AsyncDisposableStack();
    const credentials = { user: 'admin', password: passwords.admin };
    let cluster: ConsoleCluster;
    let url: string;
    /** A proxy that adds no headers. */
    let bareUrl: string;
    const visitor = (): ApiClient => new ApiClient(url, { ca: cluster.ca, localAddress: '127.0.0.2' });

    beforeAll(async () => {
      cluster = parts.use(await ConsoleCluster.startSecured(3, { 'console.trusted.proxies': '127.0.0.1' }));
      const [address, bare] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
      [url, bareUrl] = [`https://${address}`, `https://${bare}`];
      const file = (name: string): string => join(cluster.directory, name);
      const { certificate, key } = cluster.issue('proxy');
      writeFileSync(file('proxy.pem'), certificate + key);
      const page = readFileSync(join(import.meta.dirname, '../../docs/security/console.md'), 'utf8');
      const site = (/```nginx\n([^`]+)/.exec(page)?.[1] ?? '')
        .replace(/broker-(\d):9404/g, (_, id) => new URL(cluster.url(Number(id))).host)
        .replaceAll('/etc/nginx/console.pem', file('proxy.pem'));
      const bareSite = site.slice(site.indexOf('server {')).replace(/.*X-Forwarded.*/g, '');
      const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
        (name) => `${name}_temp_path ${file(name)};`,
      );
      const http = [
        ...paths,
        site.replace('listen 443', `listen ${address}`),
        bareSite.replace('listen 443', `listen ${bare}`),
      ];
      writeFileSync(
        file('nginx.conf'),
        `daemon off; master_process off; pid ${file('pid')}; events {} http { access_log off; ${http.join('\n')} }`,
      );
      parts.use(new Program(nginx as string, ['-e', 'stderr', '-c', file('nginx.conf')]));
      await waitUntil(
        () =>
          visitor()
            .get('session')
            .then(Boolean, () => false),
        60_000,
        200,
      );
    }, 180_000);

    afterAll(() => parts.disposeAsync(), 60_000);

    test("a session and its previews work through every broker, with the browser's address", async () => {
      const api = visitor();
      Object.assign(api.headers, { origin: url, 'x-forwarded-for': '192.0.2.1' });
      await api.signIn(credentials);
      expect(api.headers.cookie).toMatch(/^__Host-/);
      for (const name of ['a', 'b', 'c']) await api.change('create-topic', { name });
      const hosts = async () =>
        (await cluster.auditEntries()).filter(({ change }) => change === 'create-topic').map(({ host }) => host);
      await expect.poll(hosts, patience).toEqual(Array(3).fill('127.0.0.2'));
      for (const wrong of [{ 'x-csrf-token': 'x' }, { origin: 'https://other.test' }] as Record<string, string>[]) {
        for (let i = 0; i < 3; i++)
          expect((await api.request('POST', 'topics', { name: 'd' }, wrong)).status).toBe(403);
      }
      await api.request('DELETE', 'session');
      for (let i = 0; i < 3; i++) await expect(api.get('topics')).rejects.toThrow('401');
    });

    test('a proxy that is not trusted receives the name of the setting', async () => {
      const api = new ApiClient(cluster.url().replace('https', 'http'), { localAddress: '127.0.0.2' });
      api.headers['x-forwarded-proto'] = 'https';
      await expect(api.get('/console')).rejects.toThrow(/^403.*console.trusted.proxies/);
    });

    test.skipIf(!chromium)(
      'a browser signs in, and a proxy without the headers causes no endless redirect',
      async () => {
        await using browser = await launchChromium(chromium as string);
        await using tab = await ConsoleTab.open(browser, { url: () => url }, 'admin');
        await tab.visit('/users');
        await tab.see('nobody');
        expect(tab.surprises).toEqual([]);
        await tab.page.goto(`${bareUrl}/console`);
        await tab.see('must send X-Forwarded-Proto', 'body');
      },
    );

    test('the user signs in again after the broker with the session has stopped', async () => {
      const api = await visitor().signIn(credentials);
      await cluster.stopBroker((await api.get<{ servedBy: number }>('overview')).servedBy);
      await expect(api.get('topics')).rejects.toThrow('401');
      await api.signIn(credentials);
      for (let i = 0; i < 3; i++) expect((await api.request('GET', 'topics')).status).toBe(200);
    });
  },
);
