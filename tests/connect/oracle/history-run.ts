// Plays many histories at once through one worker, with a capture connector and a sink for each converter.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { SeededRandom } from '@naru/runtime/simulated';
import type pg from 'pg';
import { waitUntil } from '../../harness/wait.ts';
import { call, startRegistry } from '../../schema-registry/harness.ts';
import type { PostgresServer } from '../database/postgres-server.ts';
import { ConnectCluster, type Settings, type WorkerProcess } from '../harness/worker-process.ts';
import { History, rounds } from './history.ts';

export interface Outcome {
  readonly history: History;
  /** A row that only one of the tables has, or undefined if they are equal. */
  readonly difference: string | undefined;
  /** The error or the warning that tells of a difference. */
  readonly report: string | undefined;
}

/** Each is the name of a converter, and in lower case that of a schema, a connector, a slot and a publication. */
const formats = ['Json', 'Avro', 'Protobuf', 'JsonSchema'];
const lanes = formats.map((format) => format.toLowerCase());
/** How long differences must last while nothing moves. */
const patienceMs = 30_000;

const laneOf = (seed: number): string => lanes[seed % lanes.length] as string;
const topicOf = ({ table }: History): string => `my-db.${table}`;
/** A history that may stop its sink has one of its own, which starts at the end. */
const isAlone = ({ features }: History): boolean => features.has('rename-key') || features.has('truncate-spread');
const sinkOf = (history: History): string => `copy-${isAlone(history) ? history.seed : laneOf(history.seed)}`;

export async function runHistories(
  server: PostgresServer,
  seeds: readonly number[],
  without: readonly string[],
): Promise<Outcome[]> {
  // Protobuf cannot tell a null array from an empty one, of which its converter warns.
  const histories = seeds.map(
    (seed) => new History(seed, laneOf(seed), laneOf(seed) === 'protobuf' ? [...without, 'arrays'] : without),
  );
  const random = new SeededRandom(`run ${seeds[0]}`);
  await using cluster = await ConnectCluster.start();
  await using registry = await startRegistry(cluster.brokers.bootstrapServers);
  await call(registry.url, 'PUT /config', { compatibility: 'NONE' });
  const named = histories.filter(({ features }) => !features.has('korean'));
  const topics = named.map((one) => ({ name: topicOf(one), partitions: one.features.has('spread') ? 3 : 1 }));
  await cluster.client.admin().createTopics(topics).orThrow();
  for (const history of named) {
    const { seed, features } = history;
    if (laneOf(seed) === 'avro' && !features.has('incompatible') && !without.includes('backward'))
      await call(registry.url, `PUT /config/${topicOf(history)}-value`, { compatibility: 'BACKWARD' });
  }
  await server.query(`ALTER DATABASE postgres SET timezone = 'Asia/Seoul'; CREATE SCHEMA copy`);
  // The connector maintains the publications of half of the lanes. The others have each table from its creation.
  const parity = random.nextInt(2);
  for (const [i, lane] of lanes.entries()) {
    const publication = `CREATE PUBLICATION ${lane} FOR TABLES IN SCHEMA ${lane} WITH (publish_via_partition_root)`;
    await server.query(`CREATE SCHEMA ${lane}; ${i % 2 === parity ? publication : ''}`);
  }
  const play = (round: number): Promise<void> =>
    withSession(server, async (session) => {
      const queues = histories.map(({ transactions }) => [...(transactions[round] ?? [])]);
      while (queues.some((queue) => queue.length > 0))
        for (const sql of queues.flatMap((queue) => queue.splice(0, 1))) await session.query(`BEGIN; ${sql}; COMMIT`);
    });
  await play(0);
  const connectors = formats.flatMap((format) => connectorsOf(format, histories, server, registry.url));
  await using worker = await cluster.startWorker({
    connectors: connectors.filter((one) => !one.topics),
    settings: { 'offset.flush.interval.ms': 1_000 },
  });
  const run = { server, cluster, worker, histories };
  const crash = async (meanwhile: () => Promise<void>): Promise<void> => {
    await worker.kill();
    await meanwhile();
    for (const lane of lanes) await cluster.expireMembers(`connect-copy-${lane}`);
    await worker.start();
  };
  // The first kill falls into the snapshots. The second follows a round at once, and takes the server with it.
  const hasBegun = async (): Promise<boolean> => (await endOffsets(run)).some(({ offset = 0n }) => offset > 0);
  await waitUntil(hasBegun, patienceMs, 500);
  await Promise.all([play(1), crash(async () => {})]);
  const missed = 3 + random.nextInt(rounds - 3);
  for (let round = 2; round < rounds; round++) {
    if (round === missed) await crash(() => server.kill().then(() => server.start().then(() => play(round))));
    else await untilCaptured(run).then(() => play(round));
  }
  await untilCaptured(run);
  for (const sink of connectors.filter((one) => one.topics)) await worker.putConnector(String(sink.name), sink);
  return await settle(run);
}

function connectorsOf(format: string, all: readonly History[], server: PostgresServer, url: string): Settings[] {
  const lane = format.toLowerCase();
  const histories = all.filter(({ seed }) => laneOf(seed) === lane);
  const paceMs = 300 + 15 * all.length;
  const common: Record<string, string> = { 'errors.tolerance': 'all', 'errors.log.enable': 'true' };
  for (const part of ['key', 'value']) {
    common[`${part}.converter`] = `${format}Converter`;
    if (format !== 'Json') common[`${part}.converter.schema.registry.url`] = url;
  }
  const source = {
    ...common,
    ...server.captureSettings,
    name: lane,
    'connector.class': 'PostgresSource',
    'topic.prefix': 'my-db',
    'schema.name.adjustment.mode': 'avro',
    'slot.name': lane,
    'publication.name': lane,
    'publication.autocreate.mode': 'filtered',
    'publish.via.partition.root': 'true',
    'schema.include.list': lane,
    'table.exclude.list': '.*_(low|high|late)',
    'lossy.conversions': 'fail',
    'skipped.operations': 'none',
    'snapshot.on.schema.change': 'true',
    'incremental.snapshot.part.ms': paceMs,
    'heartbeat.interval.ms': paceMs,
  };
  const alone = histories.filter(isAlone).map(({ name }) => name);
  const sinks = [...Map.groupBy(histories, sinkOf)].map(([name, [first]]) => ({
    ...common,
    ...server.sqlSettings,
    name,
    'connector.class': 'SqlSink',
    ...(first && isAlone(first)
      ? { topics: topicOf(first) }
      : {
          'topics.regex': `my-db.${lane}[.](?!(?:${alone.join('|')})$).*`,
          'consumer.override.metadata.max.age.ms': 2 * paceMs,
        }),
    'table.name.format': `copy.\${source.table}`,
    'insert.mode': 'upsert',
    'pk.mode': 'record_key',
    'delete.enabled': 'true',
    'truncate.enabled': 'true',
    'schema.evolution': 'basic',
    // A task that was killed has not seen the source gain a zone.
    'auto.evolve.time.zone': 'true',
    'errors.restart.max': 0,
  }));
  return [source, ...sinks];
}

interface Run {
  readonly server: PostgresServer;
  readonly cluster: ConnectCluster;
  readonly worker: WorkerProcess;
  readonly histories: readonly History[];
}

async function withSession<T>(server: PostgresServer, work: (session: pg.Client) => Promise<T>): Promise<T> {
  const session = await server.connect();
  return work(session).finally(() => session.end());
}

function untilCaptured({ server, worker }: Run): Promise<void> {
  return withSession(server, async (session) => {
    const [{ lsn }] = (await session.query('SELECT pg_current_wal_flush_lsn() AS lsn')).rows;
    const sql = 'SELECT FROM pg_replication_slots WHERE confirmed_flush_lsn >= $1 AND NOT temporary';
    await worker.until('all is captured', async () => (await session.query(sql, [lsn])).rowCount === lanes.length);
  });
}

async function endOffsets({ cluster, histories }: Run) {
  await using admin = cluster.client.admin();
  const spread = histories.filter(({ features }) => features.has('spread')).map(topicOf);
  const topics = (await admin.listTopics()).map(({ name }) => name).filter((name) => name.startsWith('my-db.'));
  return await admin.listOffsets(
    topics.flatMap((topic) =>
      (spread.includes(topic) ? [0, 1, 2] : [0]).map((partition) => ({ topic, partition, spec: 'latest' as const })),
    ),
  );
}

/** Returns the number of records that the sinks have written, and whether those that have not failed are at the end. */
async function progressOf(run: Run): Promise<{ written: bigint; isIdle: boolean; failures: Map<string, string> }> {
  await using admin = run.cluster.client.admin();
  const failures = new Map<string, string>();
  const committed = new Map<string, bigint>();
  for (const sink of new Set(run.histories.map(sinkOf))) {
    const task = (await run.worker.status(sink))?.tasks[0];
    if (task?.state === 'FAILED') failures.set(sink, String(task.trace?.split('\n')[0]));
    for (const { topic, partition, offset = 0n } of await admin.listConsumerGroupOffsets(`connect-${sink}`))
      committed.set(`${topic} ${partition}`, offset);
  }
  const stopped = run.histories.filter((history) => failures.has(sinkOf(history))).map(topicOf);
  const isIdle = (await endOffsets(run)).every(
    ({ topic, partition, offset = 0n }) =>
      stopped.includes(topic) || offset <= (committed.get(`${topic} ${partition}`) ?? 0),
  );
  return { written: [...committed.values()].reduce((sum, offset) => sum + offset, 0n), isIdle, failures };
}

export const isAcceptable = ({ history, difference, report }: Outcome): boolean =>
  difference === undefined || (report !== undefined && history.mayBeReported);

/** DDL is noticed with a delay, so the tables are compared until the outcomes are acceptable or nothing moves. */
async function settle(run: Run): Promise<Outcome[]> {
  let outcomes: Outcome[] = [];
  let moved = { mark: '', atMs: 0 };
  const isSettled = async (): Promise<boolean> => {
    const { written, isIdle, failures } = await progressOf(run);
    const mark = `${written} ${run.worker.output.length}`;
    if (mark !== moved.mark) moved = { mark, atMs: performance.now() };
    const isOver = performance.now() > moved.atMs + patienceMs;
    if (!isIdle && !isOver) return false;
    const lines = readFileSync(join(run.worker.directory, 'output.txt'), 'utf8').split('\n');
    const reports = lines.filter((line) => /skipped a record|may keep rows/.test(line));
    outcomes = await withSession(run.server, (session) =>
      Array.fromAsync(run.histories, async (history) => ({
        history,
        difference: await differenceOf(session, history),
        report: failures.get(sinkOf(history)) ?? reports.find((line) => line.includes(history.table)),
      })),
    );
    return isOver || outcomes.every(isAcceptable);
  };
  await waitUntil(isSettled, 20 * patienceMs, 500 + 10 * run.histories.length);
  return outcomes;
}

/** The server compares the columns that the source has now. It widens both sides to a common type. */
async function differenceOf(session: pg.Client, { table, name }: History): Promise<string | undefined> {
  const columnsOf = async (relation: string): Promise<string[]> => {
    const sql = 'SELECT attname FROM pg_attribute WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped';
    return (await session.query(sql, [relation])).rows.map(({ attname }) => attname);
  };
  const [columns, copied] = [await columnsOf(table), await columnsOf(`copy.${name}`)];
  const source = `SELECT ${columns} FROM ${table}`;
  // The sink creates a table or a column only for a record that has it.
  const copy = `SELECT ${columns.map((one) => (copied.includes(one) ? one : `NULL AS ${one}`))}
    ${copied.length > 0 ? `FROM copy.${name}` : 'WHERE false'}`;
  const sql = `SELECT 'missing ' || to_json(t) AS row FROM (${source} EXCEPT ALL ${copy}) t
    UNION ALL SELECT 'extra ' || to_json(t) FROM (${copy} EXCEPT ALL ${source}) t LIMIT 1`;
  return session.query(sql).then(({ rows }) => rows[0]?.row.slice(0, 200), String);
}
