import { appendFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ConsumerRecord } from '@naru/client';
import { PostgresServer } from '../connect/database/postgres-server.ts';
import type { CheckList } from './check-list.ts';
import { ConnectWorker } from './connect-worker.ts';
import type { Suite, World } from './suite.ts';

const waitMsMax = 60_000;

/** Kafka Connect with a file source and sink, and Debezium, each configured as in its own documentation. */
export function connectSuites(version: string, debeziumVersion: string): readonly Suite[] {
  return [
    { name: `connect-${version}`, run: (world, list) => files(world, list, version) },
    { name: `debezium-${debeziumVersion}`, run: (world, list) => changes(world, list, version, debeziumVersion) },
  ];
}

/**
 * Connect copies the lines of a file to a topic, and from there to another file, including lines that are added while
 * the worker is down.
 */
async function files(world: World, list: CheckList, version: string): Promise<string> {
  const plugin = `org.apache.kafka:connect-file:${version}`;
  await using worker = await ConnectWorker.start(world.servers, `connect-${version}`, version, [plugin]);
  const directory = await mkdtemp(join(tmpdir(), 'naru-connect-files-'));
  try {
    const [from, to] = [join(directory, 'from.txt'), join(directory, 'to.txt')];
    // The lines are ASCII, because Kafka's file source counts its position in characters but skips that many bytes
    // after a restart.
    const linesOf = (first: number, end: number): string[] =>
      Array.from({ length: end - first }, (_, i) => `line ${first + i} of the file`);
    await writeFile(from, `${linesOf(0, 500).join('\n')}\n`);
    const converter = { 'value.converter': 'org.apache.kafka.connect.storage.StringConverter' };
    const file = 'org.apache.kafka.connect.file.FileStream';
    const topic = `connect-${version}.lines`;
    await worker.run('source', { ...converter, 'connector.class': `${file}SourceConnector`, file: from, topic });
    await worker.run('sink', { ...converter, 'connector.class': `${file}SinkConnector`, file: to, topics: topic });
    const arrived = async (count: number): Promise<readonly string[]> => {
      // Delivery is at least once: count a repeated line only once, at its first position. A killed sink leaves half a
      // line, and its successor continues on the same line.
      const read = async () => {
        const lines = (await readFile(to, 'utf8').catch(() => '')).split('\n').slice(0, -1);
        return [...new Set(lines.map((line) => line.slice(line.lastIndexOf('line '))))];
      };
      let lines = await read();
      for (const until = performance.now() + waitMsMax; lines.length < count && performance.now() < until; ) {
        await new Promise((resolve) => setTimeout(resolve, 200));
        lines = await read();
      }
      return lines;
    };
    const verdict = (name: string, lines: readonly string[], count: number): void => {
      const expected = linesOf(0, count);
      const wrong = lines.find((line, i) => line !== expected[i]);
      const detail = `${lines.length} of ${count} lines, first wrong one: ${JSON.stringify(wrong)} ${worker.errors}`;
      list.verdict(name, lines.length === count && wrong === undefined, detail);
    };
    verdict('copies every line of a file in order, through a source and a sink', await arrived(500), 500);
    await appendFile(from, `${linesOf(500, 700).join('\n')}\n`);
    await worker.killAndRestart();
    await appendFile(from, `${linesOf(700, 1_000).join('\n')}\n`);
    verdict('a worker that was killed continues at its last position', await arrived(1_000), 1_000);
    await using admin = world.sdk.admin();
    const made = await admin.describeTopics(ConnectWorker.topics.map((kind) => `connect-${version}.${kind}`)).settled();
    const replicas = made.map((each) => ('error' in each ? each.error.message : each.partitions[0]?.replicas.length));
    list.verdict('creates its internal topics with three replicas', replicas.join() === '3,3,3', replicas.join());
    return '';
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

interface Change {
  readonly op: string;
  readonly before: Readonly<Record<string, unknown>> | null;
  readonly after: Readonly<Record<string, unknown>> | null;
}

/** Debezium writes the existing rows of a table, and every later change, as records to a topic. */
async function changes(world: World, list: CheckList, version: string, debeziumVersion: string): Promise<string> {
  await using database = await PostgresServer.start();
  const prefix = `debezium-${debeziumVersion}`;
  const plugin = `io.debezium:debezium-connector-postgres:${debeziumVersion}`;
  await using worker = await ConnectWorker.start(world.servers, prefix, version, [plugin]);
  await database.query(
    "CREATE TABLE ferries (id int PRIMARY KEY, name text); INSERT INTO ferries SELECT i, 'ferry ' || i FROM generate_series(1, 100) i",
  );
  await worker.run('ferries', {
    ...database.captureSettings,
    'connector.class': 'io.debezium.connector.postgresql.PostgresConnector',
    'plugin.name': 'pgoutput',
    'topic.prefix': prefix,
    'table.include.list': 'public.ferries',
    // From Debezium's documentation of topics that Connect creates.
    'topic.creation.default.replication.factor': '3',
    'topic.creation.default.partitions': '1',
    'topic.creation.default.cleanup.policy': 'compact',
    'topic.creation.default.compression.type': 'lz4',
    'topic.creation.default.retention.ms': '9223372036854775807',
  });
  const topic = `${prefix}.public.ferries`;
  const records: ConsumerRecord[] = [];
  await using consumer = world.sdk.consumer({ autoOffsetReset: 'earliest' });
  const arrived = async (count: number): Promise<void> => {
    for (const until = performance.now() + waitMsMax; records.length < count && performance.now() < until; )
      records.push(...(await consumer.poll(500)));
  };
  const changeOf = ({ value }: ConsumerRecord): Change | null => JSON.parse(String(value));
  consumer.assign([{ topic, partition: 0 }]);
  await arrived(100);
  const snapshot = records.map((record) => changeOf(record)?.after?.id);
  const isWhole = snapshot.join() === Array.from({ length: 100 }, (_, i) => i + 1).join();
  list.verdict('every existing row', isWhole, `${snapshot.length} rows ${worker.errors}`);
  await database.query("INSERT INTO ferries VALUES (101, 'new')");
  await database.query("UPDATE ferries SET name = 'renamed' WHERE id = 7");
  await database.query('DELETE FROM ferries WHERE id = 8');
  await arrived(104);
  const later = records.slice(100).map((record) => {
    const change = changeOf(record);
    return `${JSON.parse(String(record.key)).id} ${change === null ? 'tombstone' : `${change.op} ${change.after?.name}`}`;
  });
  const expected = ['101 c new', '7 u renamed', '8 d undefined', '8 tombstone'];
  list.verdict('inserts, updates and deletes, in order', later.join() === expected.join(), `${later} ${worker.errors}`);
  return '';
}
