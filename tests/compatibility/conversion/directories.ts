/** Data directories of earlier releases on a simulated disk, and what a log manager finds in them. */
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { crc32c } from '@naru/record';
import type { DiskImage } from '@naru/runtime/simulated';
import { LogManager } from '../../../services/broker/src/log/log-manager.ts';
import type { PartitionLog } from '../../../services/broker/src/log/partition-log.ts';
import { dataDirectory, LogWorld, readAll } from '../../../services/broker/src/log/testing/log-world.ts';
import { readBoth } from '../../../services/broker/src/log/testing/transactional-log.ts';
import { extract, recorded, temporaryDirectory } from '../archives.ts';

/** The data directory of broker 1 in an archive. Of each topic, it keeps only the largest partition. */
export async function recordedImage(archive: string): Promise<DiskImage> {
  await using directory = await temporaryDirectory();
  await extract(recorded(archive), directory.path);
  const [identity = ''] = globSync('**/broker-1/**/meta.properties', { cwd: directory.path }).sort();
  const cwd = join(directory.path, identity, '..');
  const sizeOf = (name: string): number =>
    globSync(join(cwd, name, '*.log')).reduce((sum, path) => sum + statSync(path).size, 0);
  const partitions = globSync('*-[0-9]*/', { cwd }).filter((name) => !name.startsWith('journal-format'));
  const largest = new Map(partitions.sort((a, b) => sizeOf(a) - sizeOf(b)).map((name) => [topicOf(name), name]));
  const names = globSync(['**', '.kafka_cleanshutdown'], { cwd }).filter((name) => {
    const [top = ''] = name.split('/');
    return name !== '.' && (!partitions.includes(top) || largest.get(topicOf(top)) === top);
  });
  return new Map(
    names.map((name) => {
      const path = join(cwd, name);
      const file = statSync(path).isFile() && ({ kind: 'file', bytes: readFileSync(path), modifiedMs: 0 } as const);
      return [join(dataDirectory, name), file || { kind: 'directory' }];
    }),
  );
}

const topicOf = (name: string): string => name.replace(/-\d+$/, '');

export function worldWith(image: DiskImage, seed: number | string = 1, World = LogWorld): LogWorld {
  const world = new World(seed);
  world.node.crash();
  world.node.disk.restore(image);
  return world;
}

function identityIn({ node }: LogWorld): { readonly clusterId: string } {
  const path = `${dataDirectory}/meta.properties`;
  const text = node.disk.files().has(path) ? Buffer.from(node.disk.contentOf(path)).toString() : '';
  return { clusterId: /^cluster\.id=([\w-]{22})$/m.exec(text)?.[1] ?? 'cluster' };
}

/** Runs `work` for this number of events. Returns whether it has finished. */
export async function runFor({ simulation }: LogWorld, work: Promise<unknown>, events: number): Promise<boolean> {
  const end = simulation.eventCount + events;
  let isOver = false;
  const outcome = work.finally(() => {
    isOver = true;
  });
  outcome.catch(() => {});
  await simulation.runUntil(() => isOver || simulation.eventCount >= end);
  if (isOver) await outcome;
  return isOver;
}

export function startFor(world: LogWorld, events: number): Promise<boolean> {
  if (!world.node.alive) world.node.restart();
  return runFor(world, LogManager.open({ ...world.managerOptions(), ...identityIn(world) }), events);
}

export interface Content {
  readonly damage?: 'lost' | 'uncertain' | 'missing';
  readonly start?: number;
  readonly end: number;
  readonly checksum?: number;
  readonly epochs?: string;
  readonly committed?: string;
  readonly producers?: string;
}

/** Starts the log manager, and reads all its logs. */
export async function contentsOf(world: LogWorld): Promise<Record<string, Content>> {
  const { logs, missing } = await world.start(identityIn(world));
  const contents: Record<string, Content> = {};
  for (const { topic, partition } of missing) contents[`${topic}-${partition}`] = { damage: 'missing', end: 0 };
  for (const log of logs) {
    const end = log.logEndOffset;
    const content = log.damage ? undefined : await contentOf(world, log).catch(() => undefined);
    const damage = log.damage?.beyondRecoveryPoint ? 'uncertain' : 'lost';
    contents[`${log.topic}-${log.partition}`] = content ?? { damage, end };
  }
  return contents;
}

async function contentOf(world: LogWorld, log: PartitionLog): Promise<Content> {
  const { logStartOffset: start, logEndOffset: end } = log;
  const committed: number[] = [];
  for (let from = start; from < log.committed.lastStableOffset(end); ) {
    const read = await readBoth(world, log, { from, maxBytes: 1_000_000 });
    committed.push(...read.committed.map(({ offset }) => offset));
    from = read.nextOffset;
  }
  const producers = [...log.producers.entries()].map((each) => `${each.producerId}:${each.lastSequence}`);
  return {
    ...{ start, end, checksum: crc32c(await readAll(world, log)) },
    epochs: log.leaderEpochs.entries.map(({ epoch, startOffset }) => `${epoch}@${startOffset}`).join(),
    committed: committed.join(),
    producers: producers.sort().join(),
  };
}
