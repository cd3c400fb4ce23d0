import { crc32 } from 'node:zlib';
import type { Disk } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { QuorumError } from '../../../services/coordinator/src/quorum/errors.ts';
import { SnapshotStore } from '../../../services/coordinator/src/quorum/snapshot-store.ts';
import type { FuzzTarget } from '../target.ts';

const directory = 'snapshots';
const checksumBytes = 4;

const simulation = createSimulation({ seed: 1 });
const { disk, clock, timers } = simulation.addNode('coordinator').runtime;
const saved = await simulation.complete(save());

/** A snapshot file of the coordinators' tree. The checksum is recomputed for each input. */
export const target: FuzzTarget = {
  seeds: [saved.bytes],
  check: async (input) => {
    const bytes = Buffer.from(input);
    const end = bytes.length - checksumBytes;
    if (end >= 0) bytes.writeUInt32BE(crc32(bytes.subarray(0, end)), end);
    try {
      const { newest } = await SnapshotStore.open({ disk: diskWith(bytes), clock, timers }, directory);
      return newest !== undefined;
    } catch (error) {
      if (error instanceof QuorumError && error.code === 'corrupt') return false;
      throw error;
    }
  },
};

async function save(): Promise<{ readonly name: string; readonly bytes: Uint8Array }> {
  const { store } = await SnapshotStore.open({ disk, clock, timers }, directory);
  const configuration = { voters: [1, 2, 3], outgoing: [], learners: [4] };
  await store.save({ index: 7, term: 2, configuration }, [Buffer.from('state')]);
  const [name = ''] = await disk.list(directory);
  return { name, bytes: await disk.readFile(`${directory}/${name}`) };
}

function diskWith(bytes: Uint8Array): Disk {
  return {
    makeDirectory: async () => {},
    list: async () => [saved.name],
    readFile: async () => bytes,
  } as unknown as Disk;
}
