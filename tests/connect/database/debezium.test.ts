import type { ConsumerRecord } from '@naru/client';
import { expect, it } from 'vitest';
import { ConnectWorker } from '../../conformance/connect-worker.ts';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import { createTopic } from '../../harness/topics.ts';
import { installTimeoutMs } from '../harness/programs.ts';
import { changes, counts, debezium, routed, setup, tables, variants } from './debezium-scenario.ts';
import { PostgresServer } from './postgres-server.ts';
import { json, Stage } from './stage.ts';

// Java's worker replicates its topics three times.
const stage = new Stage(PostgresServer.start, 3);

/** Leaves out what depends on the time of reading, and what docs/reference/connect-differences.md lists. */
function comparable(record: ConsumerRecord): unknown {
  const [key, value] = [record.key, record.value].map((bytes) => json(String(bytes).replaceAll('"java_', '"naru_')));
  const headers = record.headers.filter(([name]) => !name.startsWith('__debezium.context.')).map(String);
  if (!value?.payload?.source) return { key, value, headers };
  const { payload } = value;
  const times = { ts_ms: 0, ts_us: 0, ts_ns: 0 };
  Object.assign(payload, times);
  Object.assign(payload.source, { version: '', sequence: '' }, payload.op === 'r' && { ...times, txId: 0, lsn: 0 });
  if (payload.source.snapshot.startsWith('first')) payload.source.snapshot = 'true';
  // With binary.handling.mode=base64, Debezium writes null for an unchanged large value.
  if (record.topic === 'java_texts.public.notes' && payload.after) payload.after.data ??= payload.after.body;
  return { key, value, headers };
}

it('writes the same keys, values, schemas and headers as Debezium', { timeout: installTimeoutMs }, async ({ skip }) => {
  const { database, cluster } = stage;
  const started = await ifAvailable(() =>
    ConnectWorker.start(cluster.brokers.bootstrapServers, debezium.name, debezium.kafka, [debezium.artifact]),
  );
  if (started instanceof Unavailable) return skip(started.message);
  await using java = started;
  await database.query(`${setup}; ${routed.setup}; CREATE PUBLICATION dbz_publication FOR ALL TABLES`);
  const topics: string[] = [];
  for (const [variant, settings] of Object.entries({ ...variants, routed: undefined }))
    for (const name of [`java_${variant}`, `naru_${variant}`]) {
      for (const topic of (settings ? tables : routed.topics).map((table) => `${name}.public.${table}`)) {
        await createTopic(cluster.client, { name: topic, partitions: 1 });
        topics.push(topic);
      }
      const config = {
        ...database.captureSettings,
        'schema.include.list': 'public',
        ...(settings ?? routed.settings(name)),
        name,
        'connector.class': 'io.debezium.connector.postgresql.PostgresConnector',
        'plugin.name': 'pgoutput',
        'topic.prefix': name,
        'slot.name': name,
        'skipped.operations': 'none',
        'unavailable.value.reread': 'never',
        'lossy.conversions': 'allow',
        'key.converter': 'org.apache.kafka.connect.json.JsonConverter',
        'value.converter': 'org.apache.kafka.connect.json.JsonConverter',
      };
      await (name.startsWith('java') ? java.run(name, config) : stage.start(config));
    }
  const connectors = 2 * Object.keys(variants).length;
  await stage.read(topics, connectors * counts.snapshot);
  const streaming = "SELECT FROM pg_stat_replication WHERE state = 'streaming'";
  await stage.until(async () => (await database.query(streaming)).length === connectors + 2);
  for (const sql of [...changes, routed.changes]) await database.query(sql);
  const records = await stage.read(topics, connectors * counts.all + 2 * routed.count);
  const eventsOf = (name: string): unknown[] => records.filter(({ topic }) => topic === name).map(comparable);
  for (const topic of topics.filter((name) => name.startsWith('naru')))
    expect.soft(eventsOf(topic), topic).toEqual(eventsOf(topic.replace('naru', 'java')));
});
