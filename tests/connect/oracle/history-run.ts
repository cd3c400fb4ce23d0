// Plays many histories at once through one worker. Each has its own source and sink, because either may stop.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { waitUntil } from '../../harness/wait.ts';
import { call, startRegistry } from '../../schema-registry/harness.ts';
import type { Session } from '../database/databases.ts';
import { ConnectCluster, type Settings, type WorkerProcess } from '../harness/worker-process.ts';
import { differenceOf } from './comparison.ts';
import { History, rounds } from './history.ts';
import { marker, type Place, paceMs } from './pipeline.ts';
import { password, type Site } from './sites.ts';

export interface Outcome {
  readonly seed: number;
  /** The last three are faults. An `outage` is an error without an obstacle, or one that names no cause. */
  readonly kind: 'equal' | 'stopped' | 'different' | 'leaked' | 'outage';
  /** The seed, the kind, the features, and the difference or the error. */
  readonly text: string;
}

export interface RunOptions {
  /** The directory of the release whose worker runs. The default is this checkout. */
  readonly release?: string | undefined;
  /** Whether the worker is killed during the snapshots, and again with the server. */
  readonly hasCrashes?: boolean;
  readonly without?: readonly string[];
  /** How long differences must last while nothing moves. By default, they must outlast the whole wait. */
  readonly patienceMs?: number;
}

export const isFault = ({ kind }: Outcome): boolean => kind !== 'equal' && kind !== 'stopped';

/** Only a copy that stays different waits so long. */
const settleTimeoutMs = 300_000;
const programmingError = /TypeError|RangeError|ReferenceError|undefined|\[object /;

/** A history with its connectors. */
interface Play {
  readonly history: History;
  readonly place: Place;
  /** The connectors that have been started. */
  readonly connectors: Map<string, Settings>;
  refusal?: string | undefined;
  error?: string | undefined;
  difference?: string | undefined;
  /** Whether a difference has outlasted the patience. The history then ends, because a repair could hide it. */
  isOver?: boolean;
}

interface Run {
  readonly site: Site;
  readonly cluster: ConnectCluster;
  readonly worker: WorkerProcess;
  readonly plays: readonly Play[];
  readonly patienceMs: number;
}

export async function runHistories(site: Site, seeds: readonly number[], options: RunOptions = {}): Promise<Outcome[]> {
  const { release, hasCrashes = false, without, patienceMs = settleTimeoutMs } = options;
  await using cluster = await ConnectCluster.start();
  await using registry = await startRegistry(cluster.brokers.bootstrapServers);
  await using lenient = await startRegistry(cluster.brokers.bootstrapServers, { 'kafkastore.topic': '_lenient' });
  await call(lenient.url, 'PUT /config', { compatibility: 'NONE' });
  await using worker = await cluster.startWorker({
    ...(release && { command: [join(release, 'bin/naru'), 'connect'] }),
    settings: { 'offset.flush.interval.ms': 2 * paceMs },
  });
  const plays = await Array.fromAsync(seeds, async (seed): Promise<Play> => {
    const history = new History(seed, site.catalog, without);
    const { topic, draws } = history;
    const partitions = draws.has('spread') ? 3 : 1;
    if (topic)
      await cluster.client
        .admin()
        .createTopics([{ name: topic, partitions }])
        .orThrow();
    const registryUrl = (draws.has('any-schema') ? lenient : registry).url;
    return { history, place: { ...(await site.prepare(history)), registryUrl }, connectors: new Map() };
  });
  const run = { site, cluster, worker, plays, patienceMs };
  await playRound(run, 0);
  await startConnectors(run, 0);
  await settle(run, 0);
  await Promise.all([playRound(run, 1), startConnectors(run, 1).then(() => (hasCrashes ? crash(run) : undefined))]);
  const missed = 3 + ((seeds[0] ?? 0) % (rounds - 3));
  for (let round = 2; round < rounds; round++) {
    const restart = (): Promise<void> => site.server.kill().then(() => site.server.start());
    if (hasCrashes && round === missed) await crash(run, () => restart().then(() => playRound(run, round)));
    else await playRound(run, round);
    await (round === 2 ? settle(run, round) : delay(2 * paceMs));
  }
  await startConnectors(run, rounds - 1);
  await settle(run, rounds - 1);
  // A restart must not pass over the cause of an error, and late records must not spoil an equal copy.
  for (const { connectors } of plays.filter(({ error }) => error))
    for (const name of connectors.keys())
      await worker.request('POST', `/connectors/${name}/restart?includeTasks=true&onlyFailed=true`);
  await delay(4 * paceMs);
  await settle(run, rounds - 1);
  const published = await publishedText(run);
  if (published.includes(password)) throw new Error(`a password was published: ${around(published, password)}`);
  return plays.map((play) => outcomeOf(play, published));
}

const around = (text: string, part: string): string =>
  JSON.stringify(text.slice(Math.max(0, text.indexOf(part) - 80), text.indexOf(part) + 40));

function outcomeOf({ history: { draws, mayStop }, error, difference }: Play, published: string): Outcome {
  const { seed, features } = draws;
  const outcome = (kind: Outcome['kind'], detail = ''): Outcome => ({
    ...{ seed, kind },
    text: `${seed} ${kind} (${[...features].join(' ')}): ${detail}`,
  });
  const secret = `${marker}-${seed}-`;
  if (published.includes(secret)) return outcome('leaked', around(published, secret));
  if (error) return outcome(mayStop && !programmingError.test(error) ? 'stopped' : 'outage', error);
  return difference ? outcome('different', difference) : outcome('equal');
}

async function playRound({ site, plays }: Run, round: number): Promise<void> {
  const playOne = async ({ history }: Play): Promise<void> => {
    await using stack = new AsyncDisposableStack();
    const sessions: Session[] = [];
    for (const step of history.steps[round] ?? []) {
      if (step === 'pause') {
        await delay(2 * paceMs);
        continue;
      }
      const [index, sql] = step;
      sessions[index] ??= stack.use(await site.connect(history, 'write'));
      const session = sessions[index];
      await session.query(sql).catch((cause) => {
        throw new Error(`seed ${history.draws.seed} (${[...history.draws.features]}): ${cause}: ${sql}`, { cause });
      });
    }
  };
  await Promise.all(plays.filter(({ isOver }) => !isOver).map(playOne));
}

/** An `eager` source starts while its table is written, and a sink with a `backlog` after the last change. */
async function startConnectors({ worker, plays }: Run, round: number): Promise<void> {
  for (const play of plays) {
    const { history, place, connectors } = play;
    const { draws, pipeline, table, copy, topic } = history;
    const due: [string, Settings][] = [];
    if (round === (draws.has('eager') ? 1 : 0)) due.push([pipeline.name, pipeline.source(place, table)]);
    if (round === (draws.has('backlog') ? rounds - 1 : 0))
      due.push([`${pipeline.name}-copy`, pipeline.sink(place, copy, topic)]);
    for (const [name, settings] of due)
      await worker.putConnector(name, settings).then(
        () => connectors.set(name, settings),
        (error) => (play.refusal = String(error)),
      );
  }
}

/** A standalone worker keeps the offsets of its connectors, but not their settings. */
async function crash({ worker, cluster, plays }: Run, meanwhile?: () => Promise<void>): Promise<void> {
  await worker.kill();
  await meanwhile?.();
  await worker.start();
  for (const play of plays)
    for (const [name, settings] of play.connectors) {
      await cluster.expireMembers(`connect-${name}`);
      await worker.putConnector(name, settings).catch((error) => (play.refusal = String(error)));
    }
}

async function errorOf(worker: WorkerProcess, { connectors, refusal }: Play): Promise<string | undefined> {
  for (const name of connectors.keys()) {
    const status = await worker.status(name);
    const failed = [status?.connector, ...(status?.tasks ?? [])].find((one) => one?.state === 'FAILED');
    if (failed) return `${name}: ${failed.trace?.split('\n')[0]}`;
  }
  return refusal;
}

/** Waits until each copy is equal or has a failed task, or until nothing moves. */
async function settle({ site, worker, plays, patienceMs }: Run, round: number): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const pending = new Map<Play, Session>();
  for (const play of plays.filter(({ isOver, connectors, refusal }) => !isOver && (connectors.size === 2 || refusal)))
    pending.set(play, stack.use(await site.connect(play.history, 'compare')));
  let moved = { mark: '', atMs: 0 };
  const isSettled = async (): Promise<boolean> => {
    for (const [play, session] of pending) {
      play.error = await errorOf(worker, play);
      play.difference = play.error ? undefined : await differenceOf(session, play.history, round, site.catalog.isMysql);
      if (play.difference === undefined) pending.delete(play);
    }
    // Warnings are repeated while nothing moves.
    const mark = `${plays.map(({ difference }) => difference)} ${worker.output.split('"level":"info"').length}`;
    if (mark !== moved.mark) moved = { mark, atMs: performance.now() };
    return pending.size === 0 || performance.now() > moved.atMs + patienceMs;
  };
  await waitUntil(isSettled, settleTimeoutMs, 2 * paceMs);
  for (const play of pending.keys()) play.isOver = true;
}

/** Returns the content of all topics, the worker's log and offsets, and the status of each connector. */
async function publishedText({ cluster, worker, plays }: Run): Promise<string> {
  const parts: unknown[] = [readFileSync(join(worker.directory, 'output.txt')), ...plays.map(({ refusal }) => refusal)];
  for (const name of plays.flatMap(({ connectors }) => [...connectors.keys()]))
    parts.push(JSON.stringify([await worker.status(name), await worker.request('GET', `/connectors/${name}/offsets`)]));
  await using admin = cluster.client.admin();
  const described = await admin.describeTopics((await admin.listTopics()).map(({ name }) => name)).orThrow();
  const partitions = described.flatMap((one) =>
    'error' in one ? [] : one.partitions.map((_, partition) => ({ topic: one.name, partition })),
  );
  await using consumer = cluster.client.consumer({ autoOffsetReset: 'earliest', maxPollRecords: 100_000 });
  consumer.assign(partitions);
  for (const end of await consumer.endOffsets(partitions))
    while ((await consumer.position(end)) < end.offset)
      for (const { topic, key, value, headers } of await consumer.poll(50))
        parts.push(topic, key, value, ...[...headers].flat());
  return parts.join(' ');
}
