// Row 68: a file or directory of a broker is missing, shorter, older or corrupt. The log must then either serve exactly
// what it served before, or be reported as damaged before the broker registers.
import { batchLayout, readInt64, setBaseOffset, setPartitionLeaderEpoch } from '@naru/record';
import { describe, expect, test } from 'vitest';
import type { PartitionLog } from './partition-log.ts';
import { batchesIn, compactConfig, keyedBatch } from './testing/compacted-log.ts';
import { batch, dataDirectory, LogWorld, manifestPath, readAll, smallConfig, topicId } from './testing/log-world.ts';
import { permit } from './testing/permit.ts';
import { marker, readBoth, type SeenRecord, transactionalBatch } from './testing/transactional-log.ts';

type Stop = 'clean' | 'kill';
type Files = ReadonlyMap<string, Uint8Array>;

const key = `${topicId}:0`;
const otherId = 'DDDDDDDDDDDDDDDDDDDDDD';

function filesOf({ node: { disk } }: LogWorld): Files {
  return new Map([...disk.files().keys()].map((path) => [path, Buffer.from(disk.contentOf(path))]));
}

function segmentsOf(files: Files): Files {
  return new Map([...files].filter(([path]) => path.endsWith('.log')));
}

function pathsOf(world: LogWorld, pattern: RegExp): string[] {
  return [...world.node.disk.files().keys()].filter((path) => pattern.test(path)).sort();
}

function lose(world: LogWorld, pattern: RegExp): void {
  const paths = pathsOf(world, pattern);
  expect(paths, `files that match ${pattern}`).not.toEqual([]);
  for (const path of paths) world.node.disk.loseFile(path);
}

async function stop(world: LogWorld, how: Stop): Promise<void> {
  if (how === 'clean') await world.complete(world.manager.close(1));
  world.node.crash();
}

/** Returns the records that a `read_committed` consumer receives from the whole log. */
async function committedOf(world: LogWorld, log: PartitionLog): Promise<SeenRecord[]> {
  const seen: SeenRecord[] = [];
  for (let from = log.logStartOffset; from < log.logEndOffset; ) {
    const { committed, nextOffset } = await readBoth(world, log, { from, maxBytes: 100_000 });
    expect(nextOffset).toBeGreaterThan(from);
    seen.push(...committed);
    from = nextOffset;
  }
  return seen;
}

async function plainLog(seed: string, batches = 30): Promise<{ world: LogWorld; log: PartitionLog }> {
  const world = new LogWorld(seed);
  const log = await world.open();
  await world.complete(log.assignEpoch(0, 0));
  for (let i = 0; i < batches; i++) log.appendAsLeader(batch(3), 0, 0);
  await world.complete(log.flush());
  return { world, log };
}

/**
 * A log with committed and aborted transactions, tombstones, deleted records and two leader epochs, which was cleaned
 * several times if it is compacted. `history` has the files at earlier times.
 */
async function usedLog(isCompacted: boolean, how: Stop) {
  const world = new LogWorld('used', { ...(isCompacted ? compactConfig : smallConfig), 'segment.bytes': 700 });
  const log = await world.open();
  const history: Files[] = [];
  let sequence = 0;
  for (let round = 0; round < 5; round++) {
    const epoch = round < 3 ? 0 : 1;
    await world.complete(log.assignEpoch(epoch, log.logEndOffset));
    const append = (bytes: Uint8Array) => log.appendAsLeader(bytes, epoch, 0);
    for (const outcome of round < 3 ? (['abort', 'commit'] as const) : (['commit'] as const)) {
      append(keyedBatch([{ key: `kept ${round} ${outcome}`, value: 'v'.repeat(150) }]));
      append(transactionalBatch({ producerId: 7, sequence: sequence++, keys: [`${outcome} ${round}`] }));
      append(keyedBatch([{ key: `deleted ${round}`, value: 'v'.repeat(150) }]));
      append(marker(7, outcome));
      append(keyedBatch([{ key: `deleted ${round - 1}`, value: null }]));
    }
    await world.complete(log.flush());
    if (round > 2) await world.complete(log.lifecycle.deleteRecordsBefore(permit, round - 2));
    await world.complete(world.manager.checkpoint());
    history.push(filesOf(world));
    await world.complete(world.manager.compact());
    await world.simulation.runFor(1_500);
  }
  const served = await committedOf(world, log);
  const { logStartOffset, logEndOffset, removedBelow } = log;
  const { directoryId } = world.manager;
  await stop(world, how);
  return { files: filesOf(world), history, served, logStartOffset, logEndOffset, removedBelow, directoryId, world };
}

async function copyOf({ world: { config }, files }: { world: LogWorld; files: Files }): Promise<LogWorld> {
  const world = new LogWorld('copy', config);
  for (const directory of new Set([...files.keys()].map((path) => path.slice(0, path.lastIndexOf('/'))))) {
    await world.complete(world.node.runtime.disk.makeDirectory(directory));
  }
  for (const [path, content] of files) world.node.disk.writeAtRest(path, content);
  return world;
}

/** The damaged versions of a file; undefined stands for its removal. */
function versionsOf(path: string, bytes: Uint8Array, history: readonly Files[]): Map<string, Uint8Array | undefined> {
  const versions = new Map<string, Uint8Array | undefined>([['deleted', undefined]]);
  if (bytes.length > 0) versions.set('emptied', new Uint8Array(0));
  // The state ends with zeros.
  const middle = (path.endsWith('/log-state') ? bytes.indexOf(0) : bytes.length) >> 1;
  if (middle > 0) versions.set('cut', bytes.subarray(0, middle));
  if (bytes.length > 0 && path.endsWith('.log')) {
    versions.set('without its last batch', bytes.subarray(0, -(batchesIn(bytes).at(-1) as Uint8Array).length));
  } else if (bytes.length > 0) {
    versions.set(
      'flipped',
      Uint8Array.from(bytes, (byte, i) => (i === middle ? byte ^ 1 : byte)),
    );
  }
  for (const [i, files] of history.entries()) {
    const older = files.get(path);
    if (older !== undefined && !Buffer.from(older).equals(bytes)) versions.set(`from round ${i}`, older);
  }
  return versions;
}

describe.each([
  ['plain', 'clean'],
  ['plain', 'kill'],
  ['compacted', 'clean'],
  ['compacted', 'kill'],
] as const)('a %s log after a %s stop', (kind, how) => {
  test('is damaged by any change of a segment or the state, and unchanged by that of any other file', async () => {
    const used = await usedLog(kind === 'compacted', how);
    expect(used.removedBelow > 0).toBe(kind === 'compacted');
    expect(used.served.some((record) => record.key.startsWith('abort'))).toBe(false);
    for (const [path, bytes] of used.files) {
      for (const [change, version] of versionsOf(path, bytes, used.history)) {
        const name = `${path} ${change}`;
        const world = await copyOf(used);
        if (version === undefined) world.node.disk.loseFile(path);
        else world.node.disk.writeAtRest(path, version);
        const manager = await world.start();
        expect(manager.directoryId, name).toBe(used.directoryId);
        const isDamaged = manager.damaged.has(key);
        expect(isDamaged, name).toBe(/\.log$|log-state$/.test(path));
        if (path.endsWith('.log')) continue;
        const log = await world.log();
        if (isDamaged) {
          expect(segmentsOf(filesOf(world)), name).toEqual(segmentsOf(used.files));
          expect(await committedOf(world, await world.rebuild(log)), name).toEqual(used.served);
          continue;
        }
        expect([log.logStartOffset, log.logEndOffset], name).toEqual([used.logStartOffset, used.logEndOffset]);
        expect(log.removedBelow, name).toBe(used.removedBelow);
        expect(await committedOf(world, log), name).toEqual(used.served);
      }
    }
  }, 60_000);
});

describe.each(['clean', 'kill'] as const)('after a %s stop', (how) => {
  test.each([
    ['directory is removed', (world: LogWorld) => world.complete(world.node.restart().disk.remove(world.path('')))],
    ['directory is emptied', (world: LogWorld) => lose(world, /topic-0\//)],
    ['segments are all removed', (world: LogWorld) => lose(world, /\.log$/)],
    ['first segment is removed', (world: LogWorld) => lose(world, /\/0{20}\./)],
  ])('a log whose %s stays damaged until it is repaired', async (_, damage) => {
    const { world } = await plainLog('lost');
    await stop(world, how);
    await damage(world);
    const lost = { endOffset: 0, leaderEpoch: -1, beyondRecoveryPoint: false };
    for (const isOpened of [false, true, true]) {
      expect((await world.start()).damaged.get(key)).toEqual(lost);
      if (isOpened) expect((await world.log()).state.kind).toBe('damaged');
      await stop(world, how);
    }
    await world.complete((await world.start()).quarantine(permit, topicId, 0));
    expect((await world.log()).state.kind).toBe('open');
    await stop(world, how);
    expect((await world.start()).damaged.size).toBe(0);
  });

  test('all transaction indexes are rebuilt, even without the manifest', async () => {
    const { world, served } = await usedLog(false, how);
    lose(world, /\.txnindex$|log-manifest/);
    expect(await committedOf(world, await world.open())).toEqual(served);
  });
});

test('meta.properties and the manifest, which confirm each other, are both restored', async () => {
  const { world, directoryId, logStartOffset } = await usedLog(false, 'kill');
  lose(world, /meta\.properties|log-manifest/);
  const log = await world.open();
  expect([world.manager.directoryId, log.state.kind, log.logStartOffset]).toEqual([
    directoryId,
    'open',
    logStartOffset,
  ]);
});

test('an outdated state deletes no segment of a log that has started over at a lower offset', async () => {
  const { world, log } = await plainLog('started over', 1);
  await world.complete(log.lifecycle.truncateFullyAndStartAt(permit, 100));
  const outdated = world.node.disk.contentOf(world.path('log-state'));
  await world.complete(log.lifecycle.truncateFullyAndStartAt(permit, 10));
  await world.complete(log.assignEpoch(1, 10));
  log.appendAsLeader(batch(3), 1, 0);
  await stop(world, 'clean');
  const segments = segmentsOf(filesOf(world));
  world.node.disk.writeAtRest(world.path('log-state'), outdated);
  expect((await world.open()).damage?.isStateLost).toBe(true);
  for (const [path, bytes] of segments) expect(filesOf(world).get(path)).toEqual(bytes);
});

describe('a missing log', () => {
  async function withoutDirectory(seed: string): Promise<LogWorld> {
    const { world } = await plainLog(seed, 3);
    await stop(world, 'clean');
    await world.complete(world.node.restart().disk.remove(`${dataDirectory}/topic-0`));
    return world;
  }

  test('is found by its high watermark if the manifest is lost, too', async () => {
    const world = await withoutDirectory('no manifest');
    world.node.disk.loseFile(manifestPath);
    expect((await world.open()).state.kind).toBe('damaged');
  });

  test('is not replaced by an older copy that returns while the broker runs', async () => {
    const { world, log } = await plainLog('older copy', 3);
    const older = [...filesOf(world)].filter(([path]) => path.includes('/topic-0/'));
    log.appendAsLeader(batch(3), 0, 0);
    await stop(world, 'clean');
    const { disk } = world.node.restart();
    await world.complete(disk.remove(`${dataDirectory}/topic-0`));
    await world.start();
    await world.complete(disk.makeDirectory(`${dataDirectory}/topic-0`));
    for (const [path, bytes] of older) world.node.disk.writeAtRest(path, bytes);
    expect((await world.log()).state.kind).toBe('damaged');
  });

  test('does not damage a new topic with the same name', async () => {
    const world = await withoutDirectory('new topic');
    await world.start();
    expect((await world.log('topic', otherId)).state.kind).toBe('open');
    expect(world.manager.damaged.size).toBe(0);
  });

  test('is forgotten when the broker is no longer a replica', async () => {
    const world = await withoutDirectory('moved away');
    const manager = await world.start();
    for (const missing of manager.missing) await world.complete(manager.forgetMissing(missing));
    await stop(world, 'kill');
    expect((await world.open()).state.kind).toBe('open');
  });

  test('is detected despite the directory of an earlier topic with the same name', async () => {
    const { world } = await plainLog('earlier topic', 3);
    const earlier = [...filesOf(world)].filter(([path]) => path.includes('/topic-0/'));
    await world.log('topic', otherId);
    await stop(world, 'kill');
    lose(world, /topic-0\//);
    for (const [path, bytes] of earlier) world.node.disk.writeAtRest(path, bytes);
    const manager = await world.start();
    expect([...manager.damaged.keys()]).toEqual([`${otherId}:0`]);
    await world.complete(manager.delete(permit, topicId, 0));
    expect((await world.log('topic', otherId)).state.kind).toBe('damaged');
  });

  test('is not reported after a power loss at any event of a deletion or quarantine', async () => {
    for (let stopAt = 0; stopAt < 80; stopAt++) {
      const { world } = await plainLog(`deletion ${stopAt}`, 1);
      await world.complete(world.manager.checkpoint());
      const end = world.simulation.eventCount + (stopAt >> 1);
      let isOver = false;
      void world.manager[stopAt % 2 ? 'delete' : 'quarantine'](permit, topicId, 0).then(() => {
        isOver = true;
      });
      await world.simulation.runUntil(() => isOver || world.simulation.eventCount >= end);
      world.node.losePower();
      const manager = await world.start();
      expect([manager.missing, manager.damaged.size], `event ${stopAt}`).toEqual([[], 0]);
    }
  });
});

test('a missing last segment is noticed after a kill, long before the next regular checkpoint', async () => {
  const { world } = await plainLog('last');
  await world.simulation.runFor(1_100);
  await stop(world, 'kill');
  world.node.disk.loseFile(pathsOf(world, /\.log$/).at(-1) as string);
  expect((await world.start()).damaged.has(key)).toBe(true);
});

test('an operator accepts the loss of the first segments with the command that the reason names', async () => {
  const { world } = await plainLog('accepted');
  await stop(world, 'clean');
  lose(world, /\/0{20}\./);
  const damaged = await world.open();
  expect(damaged.damage?.reason).toContain('naru log rebuild');
  const log = await world.rebuild(damaged);
  expect([log.state.kind, log.logStartOffset, log.logEndOffset]).toEqual(['open', 24, 90]);
  expect(batchesIn(await readAll(world, log))).toHaveLength(22);
});

test.each([
  ['base offset', 7],
  ['leader epoch', batchLayout.partitionLeaderEpoch + 3],
])('a corrupt %s of any batch of a compacted log is found before the batch is served', async (_, field) => {
  const used = await usedLog(true, 'clean');
  for (const path of pathsOf(used.world, /\.log$/)) {
    let position = 0;
    for (const { length } of batchesIn(used.files.get(path) as Uint8Array)) {
      const world = await copyOf(used);
      world.node.disk.flipBit(path, 8 * (position + field));
      const log = await world.open();
      await readAll(world, log).catch(() => {});
      // The state has no epoch for the first batch, whose records are deleted.
      if (field === 7 || readInt64(used.files.get(path) as Uint8Array, position) >= used.logStartOffset)
        expect(log.state.kind, `${path} ${position}`).toBe('damaged');
      position += length;
    }
  }
});

test.each([
  ['start', 50],
  ['first read', 30_000],
])('a follower finds a corrupt base offset among the gaps that it has fetched, at the %s', async (when, valueBytes) => {
  const world = new LogWorld('fetched gaps', { ...smallConfig, 'segment.bytes': 1_000_000 });
  const log = await world.open();
  const batches = [0, 4, 8].map((offset) => {
    const bytes = batch(1, { valueBytes });
    setBaseOffset(bytes, 0, offset);
    setPartitionLeaderEpoch(bytes, 0, 0);
    return bytes;
  });
  log.followerAppender.append(Buffer.concat(batches), { fetchOffset: 0 });
  await stop(world, 'clean');
  world.node.disk.flipBit(pathsOf(world, /\.log$/)[0] as string, 8 * ((batches[0] as Uint8Array).length + 7));
  const again = await world.open();
  if (when === 'first read') expect(await world.complete(again.read(0, 1, 9))).toMatchObject({ kind: 'damaged' });
  expect(again.damage).toMatchObject({ offset: 0, reason: 'a batch has a corrupt base offset' });
});

test.each(['clean', 'kill'] as const)(
  'a raised leader epoch of the last batch is not adopted after a %s stop',
  async (how) => {
    const { world } = await plainLog('epoch', 2);
    await stop(world, how);
    const [path] = pathsOf(world, /\.log$/) as [string];
    const position = world.node.disk.contentOf(path).length / 2;
    world.node.disk.flipBit(path, 8 * (position + batchLayout.partitionLeaderEpoch + 2));
    for (let start = 0; start < 2; start++) {
      const log = await world.open();
      expect([log.state.kind, log.logEndOffset, log.latestEpoch]).toEqual(['damaged', 3, 0]);
      world.node.crash();
    }
  },
);

test('a raised base offset of the last batch of a compacted log is not taken for a gap', async () => {
  const { world, files, logEndOffset } = await usedLog(true, 'clean');
  const path = pathsOf(world, /\.log$/).at(-1) as string;
  const bytes = files.get(path) as Uint8Array;
  const position = bytes.length - (batchesIn(bytes).at(-1) as Uint8Array).length;
  world.node.disk.flipBit(path, 8 * (position + 6));
  expect(readInt64(world.node.disk.contentOf(path), position)).toBe(logEndOffset - 1 + 256);
  expect((await world.open()).damage).toMatchObject({ offset: logEndOffset - 1 });
});

test('the clean shutdown marker of an earlier stop is not trusted', async () => {
  const { world } = await plainLog('old marker', 1);
  await stop(world, 'clean');
  const path = `${dataDirectory}/.kafka_cleanshutdown`;
  const marker = Buffer.from(world.node.disk.contentOf(path));
  await world.start();
  await stop(world, 'kill');
  world.node.disk.writeAtRest(path, marker);
  expect((await world.start()).cleanShutdownEpoch).toBeUndefined();
});

test('transaction indexes from before a cleaning hide no record', async () => {
  const used = await usedLog(true, 'clean');
  for (const [round, files] of used.history.entries()) {
    const world = await copyOf(used);
    for (const [path, bytes] of files) if (path.includes('.txnindex')) world.node.disk.writeAtRest(path, bytes);
    expect(await committedOf(world, await world.open()), `round ${round}`).toEqual(used.served);
  }
});

test('an older manifest causes no damage', async () => {
  const { world, history, served } = await usedLog(true, 'clean');
  world.node.disk.writeAtRest(manifestPath, history[0]?.get(manifestPath) as Uint8Array);
  const log = await world.open();
  expect([log.state.kind, await committedOf(world, log)]).toEqual(['open', served]);
});

describe('while the broker runs', () => {
  const first = `${dataDirectory}/topic-0/${'0'.repeat(20)}.log`;
  const last = (world: LogWorld): string => pathsOf(world, /\.log$/).at(-1) as string;

  test.each([
    ['the directory is removed', (world: LogWorld) => world.complete(world.node.runtime.disk.remove(world.path('')))],
    ['the first segment is removed', (world: LogWorld) => world.node.disk.loseFile(first)],
    ['the active segment is removed', (world: LogWorld) => world.node.disk.loseFile(last(world))],
    ['the active segment is cut', (world: LogWorld) => world.node.disk.truncateFile(last(world), 10)],
  ])('%s: the next checkpoint finds the damage, and the log can be replaced', async (_, damage) => {
    const { world } = await plainLog('running');
    await damage(world);
    await world.complete(world.manager.checkpoint());
    expect(world.manager.damaged.has(key)).toBe(true);
    await world.complete(world.manager.quarantine(permit, topicId, 0));
    expect([(await world.log()).state.kind, world.failures]).toEqual(['open', []]);
  });

  test('a read of a segment that was cut finds the damage', async () => {
    const { world, log } = await plainLog('cut');
    world.node.disk.truncateFile(first, 10);
    expect(await world.complete(log.read(0, 100, log.logEndOffset))).toMatchObject({ kind: 'damaged' });
  });

  test('a write to a directory that was removed damages the log, not the broker', async () => {
    const { world, log } = await plainLog('removed');
    await world.complete(world.node.runtime.disk.remove(`${dataDirectory}/topic-0`));
    await expect(world.complete(log.assignEpoch(1, log.logEndOffset))).rejects.toMatchObject({ code: 'damaged' });
    expect([log.state.kind, world.failures]).toEqual(['damaged', []]);
  });

  test('an append to a segment that was cut damages the log, not the broker', async () => {
    const { world, log } = await plainLog('append', 2);
    world.node.disk.truncateFile(first, 10);
    expect(() => log.appendAsLeader(batch(1), 0, 0)).toThrow(expect.objectContaining({ code: 'damaged' }));
    expect([log.state.kind, world.failures]).toEqual(['damaged', []]);
  });
});
