import { AdministrationError, decodeSnapshotFile, encodeSnapshotFile } from '@naru/coordinator';
import { seal } from '../../../services/coordinator/src/quorum/value-checksum.ts';
import { Tree } from '../../../services/coordinator/src/tree/tree.ts';
import type { FuzzTarget } from '../target.ts';

const saved = encodeSnapshotFile({ clusterName: 'logs', tree: new Tree() });
const magic = saved.subarray(0, saved.indexOf(0x0a) + 1);

/** The content of a file of `naru coordinator snapshot save`. The checksum is recomputed for each input. */
export const target: FuzzTarget = {
  seeds: [saved.subarray(magic.length + 4)],
  check: (input) => {
    try {
      decodeSnapshotFile('file', Buffer.concat([magic, seal([input])]));
      return true;
    } catch (error) {
      if (error instanceof AdministrationError) return false;
      throw error;
    }
  },
};
