// The recovery of the base release is the judge: the conversion must find what it finds in the same files.
import { crc32c } from '@naru/record';
import type { DiskImage, ImageEntry } from '@naru/runtime/simulated';
import { beforeAll, describe, expect, test } from 'vitest';
import type { LogWorld } from '../../../services/broker/src/log/testing/log-world.ts';
import { isInHistory } from '../release-code.ts';
import { base, releases } from '../releases.ts';
import { baseWorld, live } from './base-release.ts';
import { contentsOf, recordedImage, runFor, startFor, worldWith } from './directories.ts';

/** 1 stops at every event. */
const stride = Number(process.env.NARU_CONVERSION_STRIDE ?? 23);

describe.skipIf(!isInHistory(base))(`a directory of release ${base.version}`, () => {
  let BaseWorld: typeof LogWorld;
  const stages = new Map<string, DiskImage>();
  /** The durable part of the stage `running`. */
  let durable: DiskImage;
  const stage = (name: string): DiskImage => stages.get(name) as DiskImage;
  const judged = (image: DiskImage): ReturnType<typeof contentsOf> => contentsOf(worldWith(image, 1, BaseWorld));

  beforeAll(async () => {
    BaseWorld = await baseWorld();
    const world = new BaseWorld(1);
    await world.start();
    await world.complete(live(world, (name) => stages.set(name, world.node.disk.image())));
    const cut = new BaseWorld(1);
    await cut.start();
    let isRunning = false;
    void live(cut, (name) => {
      if (name !== 'running') return;
      stages.set('killed', cut.node.disk.image());
      cut.node.losePower({ unsynced: 'lost' });
      durable = cut.node.disk.image();
      isRunning = true;
    }).catch(() => {});
    await cut.simulation.runUntil(() => isRunning);
  });

  test.each(Object.keys(releases))(
    'has the same logs if release %s has written it',
    async (version) => {
      const image = await recordedImage(`${version}/data.tar.gz`);
      expect(await contentsOf(worldWith(image))).toEqual(await judged(image));
    },
    600_000,
  );

  test.each(['kill', 'power loss'])(
    'opens whole after a %s at any event',
    async (how) => {
      let events = 0;
      for (let isOver = false; !isOver; events += stride) {
        const world = new BaseWorld(`${how} ${events}`);
        await world.start();
        isOver = await runFor(world, live(world), events);
        const flushed = new Map([...world.manager.logs].map((log) => [`${log.topic}-0`, log.flushedOffset]));
        if (how === 'kill') world.node.crash();
        else world.node.losePower();
        const image = world.node.disk.image();
        const [expected, found] = [await judged(image), await contentsOf(worldWith(image))];
        for (const [name, content] of Object.entries(found)) {
          const { damage, end = 0 } = expected[name] ?? {};
          // Batches that the replica has never confirmed may be in doubt. The base release cuts them, or accepts them
          // with a provisional proof.
          const isUnconfirmed = content.end >= (how === 'kill' ? end : (flushed.get(name) ?? 0));
          if (content.damage === 'uncertain' ? isUnconfirmed : damage && !content.damage && content.end >= end)
            expected[name] = content;
        }
        expect.soft(found, `event ${events}`).toEqual(expected);
      }
      expect(events).toBeGreaterThan(1_000);
    },
    600_000,
  );

  test('keeps the records that only its journal and the page cache had, if the power fails at any event', async () => {
    const expected = await judged(durable);
    for (let [events, isOver] = [0, false]; !isOver; events += Math.ceil(stride / 4)) {
      const world = worldWith(durable, events);
      const { disk } = world.node.restart();
      for (const [path, entry] of stage('killed')) {
        const before = durable.get(path);
        if (entry.kind !== 'file' || before?.kind !== 'file' || !path.endsWith('.log')) continue;
        disk.openNow(path).writeAt(before.bytes.length, entry.bytes.subarray(before.bytes.length));
      }
      isOver = await startFor(world, events);
      world.node.losePower();
      expect(await contentsOf(world), `event ${events}`).toEqual(expected);
    }
  }, 600_000);

  test.each(['running', 'stopped'])(
    'has no damage that the conversion makes valid (%s)',
    async (name) => {
      const intact = await judged(stage(name));
      let damagedCount = 0;
      for (const [i, [label, image]] of [...damagesOf(stage(name), stage('written'))].entries()) {
        if (i % Math.ceil(stride / 4) > 0) continue;
        const [expected, found] = [await judged(image), await contentsOf(worldWith(image))];
        for (const [log, content] of Object.entries(expected)) {
          const { damage } = found[log] ?? {};
          if (content.damage !== undefined) damagedCount++;
          // An `uncertain` log may be cut without a repair.
          if (damage !== undefined) expect.soft([content.damage, damage], label).not.toEqual(['lost', 'uncertain']);
          else expect.soft(found[log], `${log} after ${label}`).toBeOneOf([intact[log], content]);
        }
      }
      expect(damagedCount).toBeGreaterThan(10);
    },
    600_000,
  );

  test('is refused by that release from the first change of a log on, and stays as it is', async () => {
    const checksumsOf = (image: DiskImage, part = '/'): string =>
      [...image]
        .flatMap(([path, entry]) => (path.includes(part) ? `${path} ${'bytes' in entry && crc32c(entry.bytes)}` : []))
        .sort()
        .join('\n');
    const ofLogs = (image: DiskImage): string => checksumsOf(image, '-0/');
    for (let [events, isOver] = [0, false]; !isOver; events += Math.ceil(stride / 4)) {
      const world = worldWith(stage('running'), events);
      isOver = await startFor(world, events);
      world.node.losePower();
      const image = world.node.disk.image();
      const earlier = worldWith(image, 1, BaseWorld);
      const outcome = await earlier.start().then(() => 'it has started', String);
      if (outcome === 'it has started') expect([isOver, ofLogs(image)]).toEqual([false, ofLogs(stage('running'))]);
      else {
        expect(outcome).toContain('this data directory has format 4');
        expect(checksumsOf(earlier.node.disk.image())).toBe(checksumsOf(image));
      }
    }
  }, 600_000);
});

/** The image with each file missing, cut, outdated, foreign or with a wrong bit, and with some pairs of these. */
function* damagesOf(image: DiskImage, older: DiskImage): Iterable<readonly [label: string, image: DiskImage]> {
  const changed = (from: DiskImage, path: string, entry: ImageEntry | undefined): DiskImage =>
    new Map([...from].flatMap(([each, found]) => (each !== path ? [[each, found]] : entry ? [[each, entry]] : [])));
  const checkpoint = '/data/recovery-point-offset-checkpoint';
  const withoutPoints = changed(image, checkpoint, { kind: 'file', bytes: Buffer.from('?'), modifiedMs: 0 });
  for (const [path, entry] of image) {
    if (entry.kind !== 'file') continue;
    const { bytes } = entry;
    const flipped = (at: number): ImageEntry => ({
      ...entry,
      bytes: bytes.map((byte, i) => (i === at ? byte ^ 8 : byte)),
    });
    const versions = new Map<string, ImageEntry | undefined>([['missing', undefined]]);
    if (bytes.length > 0) versions.set('cut', { ...entry, bytes: bytes.subarray(0, bytes.length >> 1) });
    if (bytes.length > 0) versions.set('wrong', flipped(bytes.length - 2));
    if (older.has(path)) versions.set('outdated', older.get(path));
    const foreign = path.replace(/\/(orders|table)-0/, (name) => (name === '/table-0' ? '/orders-0' : '/table-0'));
    if (foreign !== path && image.has(foreign)) versions.set('foreign', image.get(foreign));
    if (path.endsWith('.log') && bytes.length > 0) {
      let last = 0;
      for (let at = 0; at < bytes.length; at += 12 + Buffer.from(bytes).readInt32BE(at + 8)) last = at;
      for (const at of new Set([7, 15, last + 7, last + 15])) versions.set(`wrong at byte ${at}`, flipped(at));
    }
    for (const [how, version] of versions) {
      yield [`${path} is ${how}`, changed(image, path, version)];
      if (path.endsWith('.log')) yield [`${path} is ${how}, like ${checkpoint}`, changed(withoutPoints, path, version)];
    }
  }
}
