import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';
import { Server } from '../../tests/harness/server.ts';
import { atMost, type Figure } from '../report.ts';

const variables = { KAFKA_LISTENERS: 'PLAINTEXT://127.0.0.1:0' };
const idleMs = 10_000;

/** Measures the start of `naru server` with an empty data directory, and its memory after one record. */
export async function benchServer(starts = 5): Promise<Figure[]> {
  // Later starts need a current bundle and its compiled code.
  await medianStartMs(1, {});
  const warmMs = await medianStartMs(starts, {});
  // A new container has no compile cache.
  const coldMs = await medianStartMs(starts, { NODE_DISABLE_COMPILE_CACHE: '1' });
  await using server = new Server(variables);
  const client = new Client({ bootstrapServers: await server.ready() });
  const readyAtMs = performance.now();
  await client.admin().createTopics([{ name: 'first' }]);
  await client.producer().send({ topic: 'first', value: 'first' });
  const recordMs = performance.now() - readyAtMs;
  await client.close();
  await delay(idleMs);
  const status = readFileSync(`/proc/${server.program.child.pid}/status`, 'utf8');
  const residentMiB = Number(/VmRSS:\s+(\d+) kB/.exec(status)?.[1]) / 1024;
  return [
    { name: 'naru server: start to ready', value: warmMs, unit: 'ms', aim: atMost(1_000) },
    { name: 'naru server: start to ready, without a compile cache', value: coldMs, unit: 'ms', aim: atMost(1_000) },
    { name: 'naru server: from ready to the first acknowledged record', value: recordMs, unit: 'ms' },
    { name: 'naru server: idle, resident', value: residentMiB, unit: 'MiB', aim: atMost(110) },
  ];
}

async function medianStartMs(count: number, environment: Record<string, string>): Promise<number> {
  const times: number[] = [];
  while (times.length < count) {
    const startedAtMs = performance.now();
    await using server = new Server({ ...variables, ...environment });
    await server.ready();
    times.push(performance.now() - startedAtMs);
    await server.program.stop();
  }
  return times.sort((a, b) => a - b)[Math.floor(count / 2)] as number;
}
