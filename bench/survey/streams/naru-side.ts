// Runs one application of Naru's Streams after the other, as sides.ts commands. StreamsSurvey.java does the same with
// Kafka Streams. Standard output is left to the operator `print`.
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { type StoreView, Streams } from '@naru/streams';
import type { Query } from './cases.ts';
import { keyOf } from './input.ts';
import type { Command } from './sides.ts';
import { storeName, topologyOf } from './topologies.ts';

const [bootstrapServers, directory] = process.argv.slice(2) as [string, string];
const reply = (value: number): void => console.error(`reply ${value}`);
let streams: Streams;

async function start(command: Command & { do: 'start' }): Promise<void> {
  streams = new Streams(
    topologyOf(command, () => reply(0)),
    {
      applicationId: command.id,
      bootstrapServers,
      stateDir: join(directory, 'naru', command.id),
      producer: { batchSize: 262_144, lingerMs: 100 },
      consumer: { fetchMaxWaitMs: 10, isolationLevel: 'read_committed' },
    },
  );
  const onRestore = (): void => {
    streams.off('restore', onRestore);
    reply(0);
  };
  if (command.restores) streams.on('restore', onRestore);
  await streams.start();
}

async function processed(): Promise<number> {
  const metrics = await streams.metrics();
  return metrics.find(({ group, name }) => group === 'stream-thread-metrics' && name === 'process-total')?.value ?? 0;
}

async function untilIdle(least: number): Promise<number> {
  for (let before = -1; ; await delay(5)) {
    const total = await processed();
    if (total >= least && total === before) return total;
    before = total;
  }
}

async function count(rows: AsyncIterable<unknown>): Promise<number> {
  let found = 0;
  for await (const _ of rows) found++;
  return found;
}

/** Each query returns the number of rows that it found at or after the key with this number. */
const queries: Record<Query, (view: StoreView<string, unknown>, key: number) => Promise<number>> = {
  get: async (view, key) => Number((await view.get(keyOf(key))) !== undefined),
  row: async (view, key) => Number((await view.row(keyOf(key))) !== undefined),
  range: (view, key) => count(view.range({ from: keyOf(key), to: keyOf(key + 9) })),
  all: (view) => count(view.all()),
  page: async (view, key) => (await view.page({ from: keyOf(key), limit: 10 })).rows.length,
  fetch: (view, key) => count(view.fetch(keyOf(key))),
  fetchSessions: (view, key) => count(view.fetch(keyOf(key))),
};

async function execute(command: Command): Promise<number | undefined> {
  switch (command.do) {
    case 'start':
      return void (await start(command));
    case 'process':
      return untilIdle(command.total);
    case 'query': {
      const view = streams.store<string>(storeName);
      let found = 0;
      for (let n = 0; n < command.calls; n++) found += await queries[command.query](view, (n * 7_919) % command.keys);
      return found;
    }
    case 'pause':
      return undefined;
    case 'close':
      await streams.close();
      return void streams.cleanUp();
  }
}

for await (const line of createInterface(process.stdin)) reply((await execute(JSON.parse(line))) ?? 0);
