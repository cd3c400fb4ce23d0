/** Moves tables through a source, a converter and a sink in this process. Brokers would only copy the bytes. */

import { defineConfig, type Settings } from '@naru/config';
import type { Connector, Converter, Properties, SinkRecord, SourceConnector } from '@naru/connect';
import { createLogger } from '@naru/observability';
import { createNodeRuntime } from '@naru/runtime/node';
import { afterAll, beforeAll, beforeEach, expect } from 'vitest';
import { DataError } from '../../../services/connect/src/api/errors.ts';
import { PostgresSource } from '../../../services/connect/src/connectors/postgres/source.ts';
import { SqlSink } from '../../../services/connect/src/connectors/sql/sink/sink.ts';
import { SqlSource } from '../../../services/connect/src/connectors/sql/source/source.ts';
import { MemoryRegistry } from '../../../services/connect/src/converters/testing/memory-registry.ts';
import { taskClock } from '../../../services/connect/src/tasks/task-clock.ts';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import type { TestDatabase } from '../database/databases.ts';
import type { PostgresServer } from '../database/postgres-server.ts';
import { configured } from '../formats/configured.ts';
import { installTimeoutMs } from '../harness/programs.ts';
import type { TypeValues } from './values.ts';

export const seed: number = Number(process.env.NARU_ORACLE_SEED ?? 1);
/** The number of random values for each type, besides its boundary values. */
export const valueCount: number = Number(process.env.NARU_ORACLE_VALUES ?? 3);

export const converterNames = ['JsonConverter', 'AVRO', 'PROTOBUF', 'JSON'] as const;
export type ConverterName = (typeof converterNames)[number];

/** Creates the table `PREFIX_N(id, v)` with a null and the values of each type. */
export async function fillPostgres(
  server: PostgresServer,
  prefix: string,
  types: readonly TypeValues[],
): Promise<void> {
  const statements = types.map(({ type, values }, i) => {
    const rows = ['NULL', ...values.map((text) => `'${text.replaceAll("'", "''")}'`)].map(
      (one, id) => `(${id}, ${one})`,
    );
    return `CREATE TABLE ${prefix}_${i} (id int PRIMARY KEY, v ${type}); INSERT INTO ${prefix}_${i} VALUES ${rows}`;
  });
  await server.query(statements.join(';'));
}

/** Each row either arrives or adds one error. */
export class Route {
  readonly errors: string[] = [];
  logs = '';

  capture(server: PostgresServer, prefix: string, settings: Properties = {}): Promise<SinkRecord[]> {
    const own = { 'topic.prefix': 'db', 'snapshot.mode': 'initial_only', format: 'row' };
    return this.#read(PostgresSource, {
      ...server.captureSettings,
      ...own,
      'table.include.list': `public.${prefix}_\\d+`,
      ...settings,
    });
  }

  /** Polls once. */
  poll(database: TestDatabase, prefix: string, settings: Properties = {}): Promise<SinkRecord[]> {
    return this.#read(SqlSource, {
      ...database.sqlSettings,
      mode: 'bulk',
      'table.include.list': `.*\\.${prefix}_\\d+`,
      ...settings,
    });
  }

  /** Writes and reads each value with the converter that `choose` returns for its topic. */
  async convert(records: readonly SinkRecord[], choose: (topic: string) => ConverterName): Promise<SinkRecord[]> {
    const converters: Record<ConverterName, Converter> = {
      JsonConverter: await configured('JsonConverter'),
      AVRO: new MemoryRegistry('AVRO').converter(),
      PROTOBUF: new MemoryRegistry('PROTOBUF').converter(),
      JSON: new MemoryRegistry('JSON').converter(),
    };
    const result: SinkRecord[] = [];
    for (const record of records) {
      const { topic } = record;
      const converter = converters[choose(topic)];
      try {
        const bytes = await converter.fromConnect(topic, { schema: record.valueSchema, value: record.value });
        const { schema, value } = await converter.toConnect(topic, Buffer.from(bytes!));
        result.push({ ...record, value, valueSchema: schema });
      } catch (error) {
        this.report(error);
      }
    }
    return result;
  }

  async write(
    database: TestDatabase,
    prefix: string,
    records: readonly SinkRecord[],
    settings: Properties = {},
  ): Promise<void> {
    const properties = { ...database.sqlSettings, 'table.name.format': `${prefix}_\${topic}`, ...settings };
    const errors = { report: (_: unknown, error: unknown) => this.report(error), flush: async () => {} };
    const task = await SqlSink.start({ ...this.#context(SqlSink, properties, new AbortController()), errors } as never);
    try {
      for (const batch of Map.groupBy(records, ({ topic }) => topic).values()) await task.put(batch);
    } finally {
      await task.stop?.();
    }
  }

  report(error: unknown): void {
    if (!(error instanceof DataError)) throw error;
    this.errors.push(error.message);
  }

  /** The topic of a record is the number of its table. */
  async #read(connector: SourceConnector, properties: Properties): Promise<SinkRecord[]> {
    const end = new AbortController();
    const common = this.#context(connector, properties, end);
    const polled = new Error('the poll has ended');
    const context = {
      ...common,
      clock: connector === SqlSource ? { ...common.clock, sleep: () => Promise.reject(polled) } : common.clock,
      offsets: { get() {}, onCommitted() {} },
      errors: { report: (error: unknown) => this.report(error) },
    };
    const records: SinkRecord[] = [];
    try {
      for await (const items of connector.read(context as never))
        for (const item of [items].flat()) {
          if (typeof item === 'string' || !('value' in item)) continue;
          records.push(recordOf(item.topic!.replace(/.*_/, ''), { value: item.value, valueSchema: item.valueSchema }));
        }
    } catch (error) {
      if (error !== polled) throw error;
    } finally {
      end.abort();
    }
    return records;
  }

  #context(connector: Connector, properties: Properties, { signal }: AbortController) {
    const write = (line: string): void => {
      this.logs += line;
    };
    return {
      ...{ properties, signal, connector: 'oracle', task: 0, taskCount: 1, gauge() {}, requestCommit() {} },
      config: defineConfig(connector.config as Settings).parse(properties),
      log: createLogger({ output: { write } }),
      clock: taskClock(createNodeRuntime(), signal),
      ...(connector.type === 'source' && withoutTopics),
    };
  }
}

/** A route has no topics and no status, so its sources have nothing to repair. */
const withoutTopics = {
  warnings: { async raise() {}, async clear() {}, list: async () => [] },
  repairs: {
    requests: [],
    routeOf: String,
    hasRecords: async () => false,
    async accept() {},
    noteSkipped() {},
    noteChanged() {},
  },
};

export function recordOf(topic: string, parts: Partial<SinkRecord>): SinkRecord {
  return { topic, key: null, value: null, headers: [], origin: { topic, partition: 0, offset: 0n }, ...parts };
}

/** What an oracle says about one row of a source. */
export interface Verdict {
  readonly outcome: 'equal' | 'missing' | 'different';
  readonly detail: string;
}

/** No row may differ, each missing row must have been reported, and at least the share `equalMin` must have arrived. */
export function expectExact(verdicts: readonly Verdict[], { errors }: Route, equalMin: number): void {
  const { equal = [], missing = [], different = [] } = Object.groupBy(verdicts, ({ outcome }) => outcome);
  const counts = `${equal.length} equal, ${errors.length} reported, ${different.length} different`;
  console.log(`${expect.getState().currentTestName}: ${verdicts.length} values, ${counts}`);
  const examples = new Map(different.map(({ detail }) => [detail.split(':')[0], detail.slice(0, 200)]));
  expect.soft([...examples.values()], `NARU_ORACLE_SEED=${seed}`).toEqual([]);
  expect.soft(missing.length).toBe(errors.length);
  const causes = Map.groupBy(errors, (message) => message.replace(/\d+|_\w+|".*"|'.*'|\(.*\)/g, '').slice(0, 150));
  const summary = Array.from(causes.values(), (all) => `${all.length} like: ${all[0]!.slice(0, 200)}`).join('\n');
  expect.soft(equal.length / verdicts.length, summary).toBeGreaterThanOrEqual(equalMin);
}

/** Starts a server for the tests of a suite, which are skipped without it. */
export function serverFor<Server extends AsyncDisposable>(start: () => Promise<Server>): () => Server {
  let server: Server | Unavailable | undefined;
  beforeAll(async () => {
    server = await ifAvailable(start);
  }, installTimeoutMs);
  beforeEach(({ skip }) => {
    if (server instanceof Unavailable) skip(server.message);
  });
  afterAll(async () => (server instanceof Unavailable ? undefined : server?.[Symbol.asyncDispose]()));
  return () => server as Server;
}

/** Without NARU_ORACLE_VALUES, each route takes another fifth of the types. */
export function sampled<T>(types: readonly T[], turn: number): T[] {
  return types.filter((_, i) => process.env.NARU_ORACLE_VALUES !== undefined || (i + turn + seed) % 5 === 0);
}
