// Commands run in this process, so that their calls can be counted.
import { Admin, Client } from '@naru/client';
import { startCluster, type TestCluster } from '@naru/testing';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { commands } from '../../services/cli/src/command-table.ts';

const ids = Array.from({ length: 40 }, (_, i) => `g${String(i).padStart(2, '0')}`);
const place = { topic: 't', partition: 0 };
let cluster: TestCluster;
let client: Client;

beforeAll(async () => {
  const settings = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  };
  cluster = await startCluster({ brokers: 1, settings });
  client = new Client({ bootstrapServers: cluster.bootstrapServers, logger: false });
  const admin = client.admin();
  await admin.createTopics([{ name: 't', partitions: 1 }]).orThrow();
  await client.producer().sendMany(Array.from({ length: 100 }, () => ({ ...place, value: 'v' })));
  await Promise.all(ids.map((id, i) => admin.alterGroupOffsets(id, [{ ...place, offset: BigInt(i) }]).orThrow()));
}, 60_000);
afterEach(() => void vi.restoreAllMocks());
afterAll(async () => {
  await client?.close();
  await cluster?.stop();
});

/** Returns the words of each line of standard output that begins with a group, and the status or the error. */
async function run(line: string): Promise<{ rows: string[][]; result: unknown }> {
  const [name = '', ...argv] = line.split(' ');
  const { command } = await (commands[name] as (typeof commands)[string]).load();
  const [stdout, stderr] = [process.stdout, process.stderr].map((to) => vi.spyOn(to, 'write').mockReturnValue(true));
  const result = await command.run([...argv, '--bootstrap-server', cluster.bootstrapServers]).catch(String);
  const lines = stdout?.mock.calls.flatMap(([text]) => String(text).split('\n')) ?? [];
  for (const spy of [stdout, stderr]) spy?.mockRestore();
  return { rows: lines.filter((text) => /^g\d/.test(text)).map((text) => text.trim().split(/ +/)), result };
}

test('described groups share the look-ups of the logs, and keep their order', async () => {
  const lookups = vi.spyOn(Admin.prototype, 'listOffsets');
  const { rows, result } = await run('consumer-groups --describe --all-groups');
  expect(rows.map((row) => row.slice(0, 6))).toEqual(ids.map((id, i) => [id, 't', '0', `${i}`, '100', `${100 - i}`]));
  expect(result).toBe(0);
  expect(lookups.mock.calls.length).toBeLessThan(10);
});

test('the groups of a reset share the look-ups, and each gets its own offset', async () => {
  const lookups = vi.spyOn(Admin.prototype, 'listOffsets');
  const { rows, result } = await run(
    'consumer-groups --reset-offsets --all-groups --all-topics --shift-by 70 --execute',
  );
  expect(rows.sort()).toEqual(ids.map((id, i) => [id, 't', '0', `${Math.min(i + 70, 100)}`]));
  expect(result).toBe(0);
  expect(lookups.mock.calls.length).toBeLessThan(10);
  expect((await client.admin().listGroupOffsets('g07'))[0]?.offset).toBe(77n);
});

test('a reset that fails for one group prints exactly the groups that it has changed', async () => {
  const alter = Admin.prototype.alterGroupOffsets;
  vi.spyOn(Admin.prototype, 'alterGroupOffsets').mockImplementation(function (this: Admin, groupId, ...rest) {
    if (groupId === 'g05') throw new Error('refused');
    return alter.call(this, groupId, ...rest);
  });
  const groups = ids.map((id) => `--group ${id}`).join(' ');
  const { rows, result } = await run(`consumer-groups --reset-offsets ${groups} --topic t --to-offset 50 --execute`);
  expect(result).toContain('refused');
  const offsets = await Promise.all(ids.map((id) => client.admin().listGroupOffsets(id)));
  const changed = ids.filter((_, i) => offsets[i]?.[0]?.offset === 50n);
  expect(changed).toContain('g00');
  expect(rows.map(([id]) => id)).toEqual(changed);
});

test('the ACLs of many resources are added and removed with one request each', async () => {
  const spies = [vi.spyOn(Admin.prototype, 'createAcls'), vi.spyOn(Admin.prototype, 'deleteAcls')];
  const rule = `--allow-principal User:ann --operation Read ${ids.map((id) => `--topic ${id}`).join(' ')}`;
  expect((await run(`acls --add ${rule}`)).result).toBe(0);
  expect((await client.admin().describeAcls()).map(({ pattern }) => pattern.name).sort()).toEqual(ids);
  expect((await run(`acls --remove --force ${rule}`)).result).toBe(0);
  expect(await client.admin().describeAcls()).toEqual([]);
  expect(spies.map((spy) => spy.mock.calls.length)).toEqual([1, 1]);
});
