/** Runs and times all clients side by side. It is an `Agent`, so that they inherit its place in the network. */

import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';
import { parseProperties } from '@naru/config';
import { describeFaults } from '../../tests/harness/delivery.ts';
import { serveRequests } from '../../tests/harness/faults/agent.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { assignmentsFrom, awaitBalance, groupCoordinatorOf, idOn } from '../bad-host/placement.ts';
import { JavaLoad } from '../load/java-load.ts';
import { recordBytes, workloadOf } from '../load/workloads.ts';
import { until } from '../systems.ts';
import { Driver, type DriverOptions, partitions } from './driver.ts';
import { faultSeconds, libraries, settingsOf } from './recipe.ts';

export interface Reading {
  readonly name: string;
  readonly variant: DriverOptions['variant'];
  readonly value: number;
  readonly unit: string;
}

export interface Outcome {
  readonly readings: readonly Reading[];
  readonly faults: readonly string[];
  readonly versions: readonly string[];
}

type Setup = Pick<DriverOptions, 'commands' | 'bootstrapServers' | 'directory'>;
type Request = { readonly id: number } & (
  | ({ readonly command: 'start' } & Setup)
  | { readonly command: 'observe'; readonly host: number }
  | { readonly command: 'recover' | 'finish' }
);

const loadRate = 10_000;
const stack = new AsyncDisposableStack();
const drivers: Driver[] = [];
const readings: Reading[] = [];
const faults: string[] = [];
const withRecipe = (): Driver[] => drivers.filter(({ options }) => options.variant === 'Recipe');
let setup: Setup;
let client: Client;
let load: JavaLoad;
let sending: NodeJS.Timeout;

function note({ options }: Driver, figure: string, value: number, unit: string): void {
  readings.push({ name: `${options.library} ${figure}`, variant: options.variant, value, unit });
}

function create(name: string, configs: Record<string, number> = {}): Promise<void> {
  const assignments = assignmentsFrom(1, partitions);
  return createTopic(client, { name, assignments, configs: { 'min.insync.replicas': 2, ...configs } });
}

function serversFrom(host: number): string {
  const servers = setup.bootstrapServers.split(',');
  return [...servers.splice(host - 1), ...servers].join();
}

/** Waits until each client has written and read a new record on every partition. */
function untilServed(): Promise<unknown> {
  const waits = drivers.map(({ title, records }) => {
    const first = records.length;
    const served = (): number[] => records.slice(first).flatMap(({ read }, i) => (read ? i % partitions : []));
    return until(`${title} is served`, async () => new Set(served()).size === partitions);
  });
  return Promise.all(waits);
}

async function startLoad(): Promise<void> {
  await create('load', { 'segment.bytes': 2 ** 26, 'retention.bytes': 2 ** 27, 'file.delete.delay.ms': 0 });
  load = stack.use(await JavaLoad.launch());
  // With small batches, the round trips would limit the rate before the brokers do.
  const lines = [settingsOf('Java consumer'), settingsOf('Java producer'), 'batch.size=262144', 'linger.ms=20'];
  const settings = parseProperties(lines.join('\n'));
  const workload = { ...workloadOf(`paced-${partitions}`), rate: loadRate, consumers: 1, settings };
  await load.start({ clientSettings: { 'bootstrap.servers': setup.bootstrapServers } }, 'load', workload);
}

/** Returns the worst host: it is the controller, the coordinator of all groups and the first bootstrap server. */
async function start(): Promise<number> {
  client = new Client({ bootstrapServers: setup.bootstrapServers });
  const host = await awaitBalance(client);
  for (const library of libraries) {
    for (const variant of ['Recipe', 'Defaults'] as const) {
      const name = await idOn(host, client, groupCoordinatorOf);
      await create(name);
      drivers.push(stack.use(new Driver({ ...setup, bootstrapServers: serversFrom(host), library, variant, name })));
    }
  }
  for (const driver of drivers) driver.join();
  sending = setInterval(() => drivers.map((driver) => driver.send()), 100);
  await untilServed();
  await startLoad();
  await delay(15_000);
  for (const driver of drivers) driver.join();
  await until('each group has two members', async () => {
    const groups = await client
      .admin()
      .describeGroups(drivers.map(({ options }) => options.name))
      .settled();
    return groups.every(({ state, members }) => state === 'Stable' && members.length === 2);
  });
  await untilServed();
  for (const { title, errors, timeouts } of withRecipe())
    faults.push(...describeFaults({ [`errors of ${title} in a healthy cluster`]: [...errors, ...timeouts] }));
  return host;
}

/** Starts new producers whose first bootstrap server is the silent host. */
async function startLate(host: number, durationMs: number): Promise<void> {
  await using late = new AsyncDisposableStack();
  const starts = withRecipe().map(async ({ options }) => {
    const name = `late-${options.library}-${host}`;
    await createTopic(client, { name, partitions: 1, replicationFactor: 2 });
    const driver = late.use(new Driver({ ...options, bootstrapServers: serversFrom(host), name }));
    driver.send();
    await delay(durationMs);
    for (const { sent, acknowledged = performance.now() } of driver.records)
      note(driver, 'producer: first write of a new process', (acknowledged - sent) / 1_000, 's');
  });
  await Promise.all(starts);
}

/** Lasts as long as the fault. A record that has not arrived by then counts until then. */
async function observe(host: number): Promise<void> {
  const [startMs, halfMs] = [performance.now(), 500 * faultSeconds];
  // A record that was sent just before the fault can wait longest.
  const first = drivers[0]?.records.findIndex(({ sent }) => sent > startMs - 1_000);
  await Promise.all([load.sample(), delay(halfMs).then(() => startLate(host, halfMs))]);
  const endMs = performance.now();
  for (const driver of drivers) {
    const longest = (event: 'acknowledged' | 'read'): number =>
      Math.max(...driver.records.slice(first).map((record) => (record[event] ?? endMs) - record.sent)) / 1_000;
    note(driver, 'producer: longest write', longest('acknowledged'), 's');
    note(driver, 'consumer: longest time from send to read', longest('read'), 's');
  }
  const { latencies, consumed } = await load.sample();
  const java = drivers[0] as Driver;
  note(java, 'producer: longest write of the load', latencies.reduce((a, b) => Math.max(a, b)) / 1e6, 's');
  note(java, 'consumer: rate of the load', (consumed * recordBytes) / (endMs - startMs) / 1_000, 'MB/s');
  // The load reports a latency only when a write has ended.
  if (latencies.length < 0.9 * loadRate * faultSeconds) faults.push(`the load has fallen behind without host ${host}`);
  for (const { title, options, records } of withRecipe()) {
    const offsets = await client.admin().listGroupOffsets(options.name);
    const committed = offsets.reduce((sum, { offset }) => sum + Number(offset ?? 0), 0);
    if (committed < records.findIndex(({ sent }) => sent > startMs + halfMs))
      faults.push(`${title} has not resumed its commits without host ${host}`);
  }
}

async function recover(): Promise<void> {
  await awaitBalance(client);
  await untilServed();
  await delay(3_000);
}

async function verify(driver: Driver): Promise<void> {
  const { title, records, options } = driver;
  const acknowledged = records.flatMap((record, number) => (record.acknowledged ? `${number}` : []));
  await using consumer = client.consumer({ autoOffsetReset: 'earliest' });
  consumer.assign(Array.from({ length: partitions }, (_, partition) => ({ topic: options.name, partition })));
  const stored: string[] = [];
  for (let polled = await consumer.poll(10_000); polled.length > 0; polled = await consumer.poll(3_000))
    stored.push(...polled.map(({ value }) => String(value)));
  const distinct = new Set(stored);
  faults.push(
    ...describeFaults({
      [`acknowledged records of ${title} are not stored`]: acknowledged.filter((number) => !distinct.has(number)),
      [`acknowledged records of ${title} were not read`]: acknowledged.filter((number) => !records[+number]?.read),
    }),
  );
  note(driver, 'producer: failed in the whole run', records.filter((one) => !one.acknowledged).length, 'records');
  note(driver, 'producer: duplicated in the whole run', stored.length - distinct.size, 'records');
  note(driver, 'consumer: read again in the whole run', driver.repeatedReads, 'records');
}

async function finish(): Promise<Outcome> {
  clearInterval(sending);
  await Promise.all(drivers.map(verify));
  for (const { title, timeouts } of withRecipe())
    if (timeouts.length === 0) faults.push(`${title} has logged no timeout; update the pattern in driver.ts`);
  return { readings, faults, versions: withRecipe().map(({ options, version }) => `${options.library} ${version}`) };
}

serveRequests(
  async (request: Request) => {
    if (request.command === 'start') setup = request;
    return request.command === 'observe' ? observe(request.host) : { start, recover, finish }[request.command]();
  },
  () => stack.disposeAsync(),
);
