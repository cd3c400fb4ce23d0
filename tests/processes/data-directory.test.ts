import { chmodSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Client } from '@naru/client';
import { afterAll, expect, test } from 'vitest';
import { freePort } from '../harness/ports.ts';
import { launcher, Program, run } from '../harness/processes.ts';

const root = mkdtempSync(join(tmpdir(), 'naru-data-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));

const isOpen = (path: string): boolean => (statSync(join(root, path)).mode & 0o007) !== 0;
const below = (folder: string): string[] =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((name) => join(folder, name));

test('a server keeps its data from other users, and does not forget it in another directory', async () => {
  const address = `127.0.0.1:${await freePort()}`;
  const env = { KAFKA_LISTENERS: `PLAINTEXT://${address}`, XDG_STATE_HOME: join(root, 'state') };
  const start = ['-c', 'umask 022; exec "$0" server', launcher('naru')];
  for (const folder of ['a/data', 'b', 'backup']) mkdirSync(join(root, folder), { recursive: true, mode: 0o755 });
  const withServer = async (work: (client: Client) => Promise<unknown>): Promise<void> => {
    await using server = new Program('sh', start, { cwd: join(root, 'a'), env });
    await server.waitUntilReady('naru server', () => server.stdout.includes('ready server'), 120_000, 5);
    await using client = new Client({ bootstrapServers: address, logger: false });
    await work(client);
  };
  const backUp = async (client: Client): Promise<void> => {
    await client.producer().send({ topic: 't', value: 'secret' });
    const backup = await run(launcher('naru'), ['backup', 'now', '--bootstrap-server', address]);
    expect(backup).toMatchObject({ status: 0 });
  };
  await withServer(async (client) => {
    await client
      .admin()
      .createTopics([{ name: 't' }])
      .orThrow();
    await client.admin().enableBackup({ url: pathToFileURL(join(root, 'backup')).href });
    await backUp(client);
  });
  expect(below('backup').filter((path) => path.endsWith('.data'))).not.toEqual([]);
  expect(['a/data', ...below('a/data'), ...below('backup')].filter(isOpen)).toEqual([]);

  const refused = await run('sh', start, { cwd: join(root, 'b'), env });
  expect(refused).toMatchObject({ status: 1, stderr: expect.stringContaining(`start used ${root}/a/data`) });
  expect(existsSync(join(root, 'b/data'))).toBe(false);

  // Release 0.9.1 left these directories open.
  const [id] = readdirSync(join(root, 'backup')).filter((name) => !/^(backups|\.uploads|@naru-store)$/.test(name));
  const opened = ['a/data', 'a/data/coordinator', `backup/${id}`];
  for (const path of opened) chmodSync(join(root, path), 0o755);
  await withServer(backUp);
  expect(opened.filter(isOpen)).toEqual([]);
}, 180_000);
