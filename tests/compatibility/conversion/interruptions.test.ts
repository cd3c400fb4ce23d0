import { Distribution } from '@naru/observability';
import { type DiskImage, type SimulatedDisk, SimulatedSpace } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { DirectoryGuard } from '../../../services/broker/src/log/directories/directory-guard.ts';
import { dataDirectory, type LogWorld } from '../../../services/broker/src/log/testing/log-world.ts';
import { contentsOf, recordedImage, startFor, worldWith } from './directories.ts';

/** 1 stops at every event. */
const stride = process.env.NARU_CONVERSION_STRIDE;
const reservePath = `${dataDirectory}/.lock`;
const earlierFile = /partition\.metadata|leader-epoch-checkpoint|\.(proof|topicid|journalid)|\.earlier|recovery-point/;

describe.each(['0.1.0/data.tar.gz', 'formats/format-2.tar.gz', 'formats/format-3.tar.gz', '0.9.1/data.tar.gz'])(
  'the conversion of %s',
  async (archive) => {
    const image = await recordedImage(archive);
    const expected = await contentsOf(worldWith(image));
    const expectConverted = async (world: LogWorld, label?: string): Promise<void> => {
      expect(await contentsOf(world), label).toEqual(expected);
      expect(
        [...world.node.disk.files().keys()].filter((path) => earlierFile.test(path)),
        label,
      ).toEqual([]);
    };

    test('finds no damage', () => {
      const found = Object.values(expected).filter(({ damage }) => damage !== 'missing');
      expect(found.filter(({ damage }) => damage)).toEqual([]);
      expect(found.filter(({ end }) => end > 0).length).toBeGreaterThan(1);
    });

    test('continues after a kill or a power loss at any event', async () => {
      const step = Number(stride ?? Math.ceil(image.size / 4));
      for (let [run, isOver] = [0, false]; !isOver; run++) {
        const world = worldWith(image, run);
        isOver = await startFor(world, run * step);
        if (run % 2 === 0) world.node.crash();
        else world.node.losePower();
        await startFor(world, (run * 37) % 400);
        world.node.losePower();
        await expectConverted(world, `event ${run * step}`);
      }
    }, 600_000);

    test.each([1_048_576, 0])('completes on a full disk with a reserve of %i bytes', async (reserveBytes) => {
      const world = fullWorld(image, reserveBytes);
      await expectConverted(world);
      world.node.losePower();
      await expectConverted(world);
    });
  },
);

/** Like a real file system, it gives each file whole blocks. */
class BlockSpace extends SimulatedSpace {
  disk: SimulatedDisk | undefined;

  override get freeBytes(): number {
    let usedBytes = this.foreignBytes + (this.disk?.tree.allocations.get(reservePath) ?? 0);
    for (const size of this.disk?.files().values() ?? []) usedBytes += Math.ceil(size / 4_096) * 4_096;
    return Math.max(0, this.totalBytes - usedBytes);
  }
}

/** The log manager writes through the guard that lends it the reserve, as in a broker. */
function fullWorld(image: DiskImage, reserveBytes: number): LogWorld {
  const world = worldWith(image);
  const space = new BlockSpace(1_024 * 1_048_576);
  space.disk = world.node.disk;
  world.node.disk.share(space);
  world.node.disk.tree.allocations.set(reservePath, reserveBytes);
  space.fill();
  const optionsOf = world.managerOptions.bind(world);
  world.managerOptions = () => {
    const { runtime, ...options } = optionsOf();
    const rules = { isInternalTopic: () => false };
    const guarded = { ...runtime, syncMs: new Distribution(), isOneOfSeveral: false, space: rules };
    return { ...options, runtime: { ...runtime, disk: new DirectoryGuard(guarded, dataDirectory) } };
  };
  return world;
}
