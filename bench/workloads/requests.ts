import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { kafkaError } from '@naru/kafka-protocol';
import { SmallCluster } from '../../tests/harness/aged/small-cluster.ts';
import { host } from '../../tests/harness/aged/wire.ts';
import { ExpensiveRequests, mebibyte } from '../../tests/harness/expensive-requests.ts';
import { askProbe, probeOptions } from '../aged/ask-probe.ts';
import { atMost, type Figure, quantile } from '../report.ts';
import { allCases, type Case } from '../requests/cases.ts';
import { SweepClient } from '../requests/client.ts';
import type { Values } from '../requests/generator.ts';
import { brokerSettings, createLargeState } from '../requests/large-state.ts';
import { otherLoads } from '../requests/other-loads.ts';

/** bench/README.md describes these flags. */
interface RequestsOptions {
  readonly cases?: string | undefined;
  readonly profiles?: string | undefined;
  readonly baseline?: string | undefined;
}

interface Block {
  readonly name: string;
  readonly brokerMs: number;
  readonly coordinatorMs: number;
}

const aimMs = 100;
/** The results name this many APIs, and all that miss the aim. */
const shownApis = 5;

/** Sends the largest requests of each API to a broker with a large state, and measures the blocks of both nodes. */
export async function benchRequests({ cases, profiles, baseline }: RequestsOptions): Promise<Figure[]> {
  const isSelected = (name: string): boolean => cases?.split(',').some((part) => name.startsWith(part)) ?? true;
  const root = resolve(baseline ?? join(import.meta.dirname, '../..'));
  const node = { root, heapMiB: 2_048, nodeOptions: probeOptions };
  await using cluster = await SmallCluster.prepare(node, [node], brokerSettings);
  await cluster.start();
  const bootstrapServers = `${host}:${cluster.ports[0]}`;
  await using requests = new ExpensiveRequests({ bootstrapServers, consoleUrl: `${cluster.httpUrl(0)}/console` });
  const client = new SweepClient(await requests.grpc());
  await createLargeState(client);
  const blocks: Block[] = [];
  for (const [name, send] of await otherLoads(requests, client.call))
    if (isSelected(name)) blocks.push(await measure(cluster, name, profiles, () => send().then(() => [])));
  const unreadMiB = (await requests.metric('naru_unread_response_bytes')) / mebibyte;
  requests.disconnect();
  const missed: string[] = [];
  for (const one of allCases().filter(({ name }) => isSelected(name))) {
    const prepared = (await one.recipe.before?.(client.call)) as Values | undefined;
    const request = client.requestOf(one.api, { ...one.values, ...prepared }, one.shape);
    const send = async (): Promise<string[]> => {
      const errors = await client.send(one.api, request).then(errorsIn, (error) => [String(error)]);
      if (hasMissed(one, errors)) missed.push(`${one.name}: ${errors.join(', ')}`);
      return errors;
    };
    blocks.push(await measure(cluster, one.name, profiles, send));
  }
  if (missed.length > 0) {
    console.error(`These cases have missed their work:\n${missed.join('\n')}`);
    process.exitCode = 1;
  }
  if (blocks.length === 0) throw new Error(`no case begins with '${cases}'`);
  const unread = { name: 'Unread responses of 30 connections', value: unreadMiB, unit: 'MiB', aim: atMost(256) };
  return [...figuresOf(blocks), unread];
}

function errorsIn(response: unknown): string[] {
  const codes = new Set<number>();
  const visit = (part: unknown): void => {
    if (typeof part !== 'object' || part === null || ArrayBuffer.isView(part)) return;
    if ('errorCode' in part && part.errorCode) codes.add(part.errorCode as number);
    for (const inner of Object.values(part)) visit(inner);
  };
  visit(response);
  return Array.from(codes, (code) => kafkaError(code).name);
}

function hasMissed({ mustSucceed, recipe }: Case, errors: readonly string[]): boolean {
  return mustSucceed && errors.some((error) => !recipe.errors?.includes(error as never));
}

async function measure(
  { brokers, coordinator }: SmallCluster,
  name: string,
  profiles: string | undefined,
  send: () => Promise<readonly string[]>,
): Promise<Block> {
  if (profiles) mkdirSync(profiles, { recursive: true });
  const ask = (command: 'begin' | 'end') =>
    Promise.all(
      [...brokers, coordinator].map((node) => {
        const file = profiles && resolve(profiles, `${name.replace(/\W+/g, '-')}-${node.name}.cpuprofile`);
        return askProbe(node.directory, command, file);
      }),
    );
  await ask('begin');
  const startMs = performance.now();
  const errors = await send();
  const elapsedMs = performance.now() - startMs;
  // A long request may leave work behind, such as the opening of logs.
  await sleep(Math.min(1_000, elapsedMs / 4));
  const readings = await ask('end');
  const [brokerMs = 0, coordinatorMs = 0] = readings.map(({ value }) => Math.round(value));
  const times = `broker ${brokerMs} ms, coordinator ${coordinatorMs} ms, response ${Math.round(elapsedMs)} ms`;
  console.error(`${name}: ${[times, ...errors].join(', ')}`);
  for (const { stack, value } of readings) if (stack && value > aimMs / 2) console.error(`  ${stack}`);
  return { name, brokerMs, coordinatorMs };
}

function figuresOf(blocks: readonly Block[]): Figure[] {
  const sorted = blocks.toSorted((a, b) => b.brokerMs - a.brokerMs);
  const byApi = Map.groupBy(sorted, ({ name }) => name.split(/\W/)[0]);
  const longest = Array.from(byApi.values(), ([block]) => block as Block);
  const figure = (name: string, value: number): Figure => ({ name, value, unit: 'ms', aim: atMost(aimMs) });
  const times = Float64Array.from(blocks, ({ brokerMs }) => brokerMs).sort();
  return [
    ...longest
      .filter(({ brokerMs }, i) => i < shownApis || brokerMs > aimMs)
      .map(({ name, brokerMs }) => figure(name, brokerMs)),
    figure(`Median of ${blocks.length} cases`, quantile(times, 0.5)),
    figure('Longest block of the coordinator', Math.max(...blocks.map(({ coordinatorMs }) => coordinatorMs))),
  ];
}
