import { existsSync, globSync, mkdtempDisposableSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { freePort, freePortOffset } from '../harness/ports.ts';
import { launcher, Program, runTool } from '../harness/processes.ts';

/** The commands of docs/operations/backup.md and docs/operations/restore.md, in the working directory `cwd`. */
function terminal(cwd: string) {
  const run = async (status: number, line: string, input = ''): Promise<string> => {
    const output = await runTool('naru', line.split(' '), { cwd, input, timeoutMs: 120_000 });
    expect(output, `${line}\n${output.stderr}`).toMatchObject({ status });
    return status === 0 ? output.stdout : output.stderr;
  };
  return {
    naru: (line: string, input?: string) => run(0, line, input),
    refused: (line: string) => run(1, line),
    async start(line: string): Promise<AsyncDisposable> {
      const program = new Program(launcher('naru'), line.split(' '), { cwd });
      await program.waitUntilReady('the cluster', () => /is ready|Server started/.test(program.output), 120_000);
      return { [Symbol.asyncDispose]: async () => void (await program.stop()) };
    },
  };
}

test('a secured local cluster is backed up, loses a topic and then its disks, and continues', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-backup-'));
  const { naru, refused, start } = terminal(directory.path);
  const offset = await freePortOffset(2, 3);
  const cluster = `--bootstrap-server localhost:${9092 + offset} --command-config .naru/client.properties`;
  const restore = `backup restore --secure --port-offset ${offset}`;
  const consume = (topic: string) =>
    naru(`console-consumer ${cluster} --topic ${topic} --from-beginning --max-messages 3`);
  {
    await using _ = await start(`cluster start --secure --brokers 2 --coordinators 1 --port-offset ${offset}`);
    await naru(`console-producer ${cluster} --topic orders`, 'a\nb\n');
    await naru(`acls ${cluster} --add --allow-principal User:ann --operation Read --topic orders`);
    expect(await naru(`backup enable ${cluster}`)).toContain('/.naru-backup');
    expect(await naru(`backup enable ${cluster}`)).toContain('already enabled');
    await naru(`backup now ${cluster}`);
    expect(await refused(`backup extract --topic orders ${cluster}`)).toContain("'orders' exists");
    expect(await refused(`backup extract --topic orders --resume ${cluster}`)).toContain('not from this extraction');
    expect(await naru(`backup extract --topic orders --to copy ${cluster}`)).toContain('Extracted 2 records');
    await naru(`console-producer ${cluster} --topic orders`, 'c\n');
    await naru(`backup now ${cluster}`);
    await naru(`topics ${cluster} --delete --topic orders`);
    await naru(`backup now ${cluster}`);
    // To the later point, the first copy looks like an extraction that was interrupted.
    expect(await naru(`backup extract --topic orders --to copy --resume ${cluster}`)).toContain('Extracted 3 records');
    await naru(`backup now ${cluster}`);
  }
  expect(await refused(restore)).toContain('is not empty');
  renameSync(join(directory.path, '.naru'), join(directory.path, '.naru-old'));
  expect(await refused(`${restore} elsewhere`)).toContain('is not a store');
  expect(existsSync(join(directory.path, 'elsewhere'))).toBe(false);
  expect(await refused(`${restore} --at 1d`)).toContain('there is no such point');
  expect(await naru(restore)).toContain('for brokers 1, 2');
  expect(await naru(restore)).toContain('already restored');
  {
    await using _ = await start('cluster start');
    expect(await naru('backup progress --config .naru/coordinator-2/coordinator.properties')).toContain('is complete');
    expect(await consume('copy')).toBe('a\nb\nc\n');
    expect(await naru(`acls ${cluster} --list`)).toContain('User:ann');
    expect(JSON.parse(await naru(`backup status --json ${cluster}`))).toMatchObject({ state: 'suspended' });
    await naru(`backup resume --force ${cluster}`);
    await naru(`backup now ${cluster}`);
    await naru(`backup disable ${cluster}`);
  }
  expect(await naru('backup verify')).toContain('are intact');
  for (const file of globSync(join(directory.path, '.naru-backup/**/*.data'))) {
    writeFileSync(file, readFileSync(file).subarray(1));
  }
  expect(await refused('backup verify')).toMatch(/copy-0, offsets 0 to \d: .* is damaged/);
}, 280_000);

test('a single server is restored with its own settings', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-backup-'));
  const { naru, refused, start } = terminal(directory.path);
  const address = `127.0.0.1:${await freePort()}`;
  const [settings, cluster] = [`--override listeners=PLAINTEXT://${address}`, `--bootstrap-server ${address}`];
  {
    await using _ = await start(`server ${settings}`);
    await naru(`console-producer ${cluster} --topic orders`, 'a\n');
    await naru(`backup enable store ${cluster}`);
    await naru(`backup now ${cluster}`);
  }
  expect(await refused(`backup restore store --server ${settings}`)).toContain('is not empty');
  renameSync(join(directory.path, 'data'), join(directory.path, 'old'));
  await naru(`backup restore store --server ${settings}`);
  await using _ = await start(`server ${settings}`);
  expect(await naru(`console-consumer ${cluster} --topic orders --from-beginning --max-messages 1`)).toBe('a\n');
}, 120_000);

test('the copy of a tiered topic is tiered if the cluster permits it', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-backup-'));
  const { naru, start } = terminal(directory.path);
  const address = `127.0.0.1:${await freePort()}`;
  const cluster = `--bootstrap-server ${address}`;
  await using _ = await start(`server --override listeners=PLAINTEXT://${address}`);
  await naru(`backup enable store --exclude excluded ${cluster}`);
  const tiering = ['remote.storage.enable=true', 'local.retention.ms=5000'];
  await naru(`topics ${cluster} --create --topic events --config ${tiering.join(' --config ')}`);
  await naru(`console-producer ${cluster} --topic events`, 'a\n');
  await naru(`backup now ${cluster}`);
  for (const to of ['copy', 'excluded']) {
    for (const flag of ['', ' --resume'])
      expect(await naru(`backup extract --topic events --to ${to} ${cluster}${flag}`)).toContain('Extracted 1 record');
    const described = await naru(`topics ${cluster} --describe --topic ${to}`);
    expect(tiering.filter((setting) => described.includes(setting))).toEqual(to === 'copy' ? tiering : []);
  }
  expect(await naru('backup list store')).toMatch(/HISTORY\n.* latest\n/);
}, 180_000);
