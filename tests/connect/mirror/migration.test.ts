import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { expect, it } from 'vitest';
import { authority, startApacheBroker, user } from '../../conformance/on-kafka/apache-broker.ts';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import { writeProperties } from '../../harness/node-process.ts';
import { freePort } from '../../harness/ports.ts';
import { Program, run, runTool } from '../../harness/processes.ts';
import { createTopic } from '../../harness/topics.ts';
import { installTimeoutMs } from '../harness/programs.ts';
import { ConnectCluster } from '../harness/worker-process.ts';
import { readValues } from '../read-topic.ts';

const cwd = join(import.meta.dirname, '../../..');
const soon = <T>(read: () => T) => expect.poll(read, { timeout: 120_000, interval: 500 });

async function fill(client: Client): Promise<void> {
  await createTopic(client, { name: 'history', partitions: 1 });
  await createTopic(client, { name: 'payments', partitions: 3, configs: { 'retention.bytes': 1 << 20 } });
  await createTopic(client, { name: 'users', partitions: 1, configs: { 'cleanup.policy': 'compact' } });
  await createTopic(client, { name: 'mixed', partitions: 1 });
  await client.producer().sendMany(['a', null, 'b'].map((key) => ({ topic: 'mixed', key, value: `${key}` })));
  const timestamp = Date.now() - 30 * 86_400_000;
  await client
    .producer({ compressionType: 'gzip', maxRequestSize: 4 << 20 })
    .sendMany([
      ...Array.from({ length: 1_000 }, (_, i) => ({ topic: 'history', value: `${i}`, timestamp })),
      ...['1', '2', null, 'x'.repeat(2 << 20)].map((value, i) => ({ topic: 'users', key: `${i % 2}`, value })),
    ]);
  const producer = client.producer({ transactionalId: 'payments' });
  await producer.initTransactions();
  for (const value of ['paid', 'aborted', 'refunded', 'aborted']) {
    await producer.beginTransaction();
    await producer.sendMany([0, 1].map((partition) => ({ topic: 'payments', partition, value, headers: { a: 'b' } })));
    await (value === 'aborted' ? producer.abortTransaction() : producer.commitTransaction());
  }
  const admin = client.admin();
  const compacted = { resource: { type: 'topic', name: 'mixed' }, set: { 'cleanup.policy': 'compact' } } as const;
  await admin.incrementalAlterConfigs([compacted]).orThrow();
  await admin.alterGroupOffsets('connect-warehouse', [{ topic: 'history', partition: 0, offset: 400n }]).orThrow();
  await admin
    .alterGroupOffsets(
      'billing',
      [3n, 8n, 0n].map((offset, partition) => ({ topic: 'payments', partition, offset })),
    )
    .orThrow();
}

/** A rehearsal, and then a reset in the source while a member has started too early. */
async function moveCarelessly(
  origin: Client,
  naru: Client,
  status: () => Promise<string>,
  shell: (command: string | undefined) => ReturnType<typeof run>,
  check: string,
): Promise<void> {
  const history = { topic: 'history', partition: 0 };
  const reset = (offset: bigint) =>
    origin
      .admin()
      .alterGroupOffsets('billing', [{ ...history, offset }])
      .orThrow();
  const start = async () => {
    const member = naru.consumer({ groupId: 'billing', enableAutoCommit: false });
    member.subscribe(['history']);
    return { member, first: String((await member.poll(60_000))[0]?.value) };
  };
  const failsWith = async (text: string) => {
    const { status, stdout } = await shell(`${check} --wait 0`);
    expect([status, stdout]).toEqual([1, expect.stringContaining(text)]);
    return stdout;
  };
  await reset(900n);
  expect(await shell(check)).toMatchObject({ status: 0, stdout: 'No differences (group: billing, partitions: 4)\n' });
  const rehearsal = await start();
  await rehearsal.member.commitSync();
  await rehearsal.member.close();
  await soon(status).toMatch(/are ahead.*billing in history-0/);
  const output = await failsWith('would skip records, beginning with the record at offset 900');
  expect(await shell(`bin/${/run: (.*)/.exec(output)?.[1]}`)).toMatchObject({ status: 0 });
  expect(await shell(check)).toMatchObject({ status: 0 });

  const early = await start();
  expect(early.first).toBe('900');
  await reset(200n);
  await soon(status).toMatch(/have members in the target.*billing in history-0/);
  await failsWith('has members in the copy');
  await early.member.close();
  expect(await shell(check)).toMatchObject({ status: 0 });
  await soon(status).not.toContain('warnings');
  const moved = await start();
  await moved.member.close();
  expect(moved.first).toBe('200');
}

it('moves from Apache Kafka with the commands of the manual', { timeout: installTimeoutMs }, async ({ skip }) => {
  const started = await ifAvailable(() => startApacheBroker('4.4.0', 'log.retention.hours=8760\n'));
  if (started instanceof Unavailable) return skip(started.message);
  await using kafka = started;
  await using origin = new Client({ bootstrapServers: kafka.bootstrapServers, logger: false });
  await using cluster = await ConnectCluster.start({ settings: { 'log.retention.check.interval.ms': 500 } });
  const [naru, rest, admin] = [
    cluster.brokers.bootstrapServers,
    `127.0.0.1:${await freePort()}`,
    cluster.client.admin(),
  ];
  await fill(origin);
  const page = readFileSync(join(cwd, 'docs/connect/mirror.md'), 'utf8')
    .replaceAll('kafka.example.com:9092', kafka.bootstrapServers)
    .replaceAll('localhost:9092', naru)
    .replaceAll('localhost:8083', rest);
  const [start, create, lag, check, offsets, remove, verify] = Array.from(
    page.matchAll(/```sh\n(.*?)\n```/gs),
    ([, text]) => text,
  );
  const shell = (script: string | undefined) =>
    run('bash', ['-ec', script as string], { cwd, timeoutMs: 120_000, env: { no_proxy: '*', TARGET: naru } });
  const addresses = `--override bootstrap.servers=${naru} --override listeners=http://${rest}`;
  await using _worker = new Program('bash', ['-c', `exec ${start} ${addresses}`], { cwd });
  await soon(async () => (await fetch(`http://${rest}/health`)).status).toBe(200);
  expect((await shell(create)).stdout).not.toContain('error_code');
  await soon(async () => (await shell(lag)).stdout).toContain('set skip.keyless.enabled=true');
  await shell(create?.replace('"tasks.max"', '"skip.keyless.enabled": "true", $&'));
  await soon(async () => (await shell(lag)).stdout.match(/\} 0$/gm)).toHaveLength(2);
  await soon(async () => (await shell(lag)).stdout).toContain('without a key: mixed-0 at offset 1');
  expect(await readValues(cluster.client, 'mixed')).toEqual(['a', 'b']);

  const ca = join(kafka.directory, 'trusted.pem');
  writeFileSync(ca, authority.certificate);
  const secured = writeProperties(join(kafka.directory, 'client.properties'), {
    'security.protocol': 'SASL_SSL',
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': ca,
    'sasl.mechanism': 'SCRAM-SHA-512',
    'sasl.username': user.username,
    'sasl.password': user.password,
  });
  const producer = origin.producer();
  const traffic = setInterval(
    () => producer.send({ topic: 'users', key: 'busy', value: `${Date.now()}` }, () => {}),
    200,
  );
  const flags = ['--source', kafka.servers('SASL_SSL'), '--source-config', secured, '--target', naru, '--wait', '120'];
  const during = await runTool('naru', ['verify', ...flags]).finally(() => clearInterval(traffic));
  expect(during.stdout + during.stderr).toMatch(
    /^No differences \(topics: 4, partitions: 6, offsets: \d+, groups: 2\)$/m,
  );

  const status = async () => (await fetch(`http://${rest}/connectors/groups/status`)).text();
  await moveCarelessly(origin, cluster.client, status, shell, check as string);

  await soon(async () => (await shell(offsets)).stdout).toContain('"upstreamOffset":400');
  const [moved] = await admin.listGroupOffsets('connect-warehouse');
  expect((await readValues(cluster.client, 'history', 0, moved?.offset))[0]).toBe('400');
  await producer.close();
  await soon(() => readValues(cluster.client, 'users')).toHaveLength((await readValues(origin, 'users')).length);
  await cluster.client.producer().sendMany(['users', 'payments'].map((topic) => ({ topic, key: '1', value: 'new' })));
  await shell(remove);
  expect(await shell(verify)).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('retention.bytes is 1048576, and -1'),
  });
  expect(await readValues(cluster.client, 'history')).toHaveLength(1_000);

  await admin.deleteRecords([{ topic: 'history', partition: 0, beforeOffset: 1n }]).orThrow();
  expect(await shell(verify)).toMatchObject({
    status: 1,
    stdout: expect.stringContaining('difference: history-0: the copy lacks the record at offset 0'),
  });
});
