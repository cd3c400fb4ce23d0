import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Client } from '@naru/client';
import type { Settings, WorkerProcess } from '../../tests/connect/harness/worker-process.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { naruWorker, startStandalone } from '../connect-workers.ts';
import { atLeast, type Figure } from '../report.ts';
import type { LoadOptions } from './load.ts';

/** The connectors do nothing but measure themselves, after the first third of their records. */
const plugins = `
  import { renameSync, writeFileSync } from 'node:fs';
  const config = { records: { type: 'int' }, result: { type: 'string' } };
  function meter({ records, result }) {
    let [count, start] = [0];
    return (added) => {
      count += added;
      if (count >= records / 3) start ??= { count, ms: performance.now(), usage: process.cpuUsage() };
      if (count < records || count - added >= records) return;
      const [{ user, system }, measured] = [process.cpuUsage(start.usage), count - start.count];
      const rate = (1000 * measured) / (performance.now() - start.ms);
      writeFileSync(result + '.new', JSON.stringify({ rate, cpu: (user + system) / measured }));
      renameSync(result + '.new', result);
    };
  }
  export const Source = {
    type: 'source',
    config,
    async *read({ config }) {
      const [partition, add] = [{ table: 'orders' }, meter(config)];
      for (let id = 0; id < config.records; add(1000))
        yield Array.from({ length: 1000 }, () => {
          const value = { id: ++id, customer: 'customer ' + (id % 977), total: 19.5, tags: ['new', 'paid'], note: null };
          return { partition, offset: { id }, value };
        });
    },
  };
  export const Sink = {
    type: 'sink',
    config,
    start: ({ config }, add = meter(config)) => ({ put: (records) => add(records.length) }),
  };
  export const mark = (record) => ({ ...record, value: { ...record.value, seen: true } });`;

const transform = { transforms: 'a', 'transforms.a.type': './plugins.mjs#mark' };
const cases: readonly (readonly [name: string, connector: 'Source' | 'Sink', Settings])[] = [
  ['source', 'Source', {}],
  ['source with a transform', 'Source', transform],
  ['sink', 'Sink', {}],
  ['sink with a transform', 'Sink', transform],
  ['sink of bytes', 'Sink', { 'value.converter': 'ByteArrayConverter' }],
];

type Result = Record<'rate' | 'cpu', number>;

/** Runs a user's plugins with JSON values on this checkout's worker and on the baseline's, in turns. */
export async function benchConnectPlugins({ scale, runs, baseline }: LoadOptions): Promise<Figure[]> {
  await using resources = new AsyncDisposableStack();
  const { bootstrapServers } = resources.use(await startLocalCluster({ brokers: 1, coordinators: 1 }));
  const client = resources.use(new Client({ bootstrapServers, logger: false }));
  await createTopic(client, { name: 'orders', partitions: 1 });
  const workers: WorkerProcess[] = [];
  for (const command of baseline ? [naruWorker, [resolve(baseline, 'bin/connect-standalone.sh')]] : [naruWorker]) {
    const settings = { 'bootstrap.servers': bootstrapServers, 'value.converter.schemas.enable': 'false' };
    const worker = resources.use(await startStandalone(command, settings));
    writeFileSync(join(worker.directory, 'plugins.mjs'), plugins);
    workers.push(worker);
  }
  const records = Math.ceil(1_000 * scale) * 1_000;
  const figures: Figure[] = [];
  for (const [index, [title, connector, settings]] of cases.entries()) {
    const topic = connector === 'Sink' ? { topics: 'orders' } : { topic: 'orders' };
    const config = { 'connector.class': `./plugins.mjs#${connector}`, records, ...topic, ...settings };
    const results = workers.map((): Result[] => []);
    for (let run = 0; run < runs; run++)
      for (const [i, worker] of workers.entries())
        results[i]!.push(await measure(worker, `${index}-${run}-${i}`, config));
    const medians = (key: keyof Result): Pick<Figure, 'value' | 'limit'> => {
      const [value, other] = results.map((all) => all.map((one) => one[key]).sort((a, b) => a - b)[all.length >> 1]!);
      return { value: value!, limit: other === undefined ? undefined : { name: 'baseline', value: other } };
    };
    figures.push(
      { name: `Connect: a user's ${title}`, ...medians('rate'), unit: 'records/s', aim: atLeast(0.95, 'limit') },
      { name: `Connect: a user's ${title}, CPU`, ...medians('cpu'), unit: 'µs/record' },
    );
  }
  return figures;
}

async function measure(worker: WorkerProcess, name: string, config: Settings): Promise<Result> {
  const result = join(worker.directory, `${name}.json`);
  await worker.putConnector(name, { ...config, result });
  await worker.until('the connector has finished', () => existsSync(result));
  await worker.request('DELETE', `/connectors/${name}`);
  return JSON.parse(readFileSync(result, 'utf8'));
}
