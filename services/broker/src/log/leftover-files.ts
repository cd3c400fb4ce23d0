import { isEpochMark } from './files/epoch-marks.ts';
import { emptyProofSuffix } from './files/file-proofs.ts';
import { pendingEpochFile } from './leader-epochs.ts';
import { deletedSuffix } from './segment/segment.ts';

/**
 * Whether a file of a log remains from a deletion or a replacement. Recovery removes these files and may depend on any
 * other file, so a move to another data directory must copy all others.
 */
export function isLeftover(name: string): boolean {
  if (name.endsWith(emptyProofSuffix) || isEpochMark(name)) return false;
  return name.endsWith(deletedSuffix) || (name.endsWith('.tmp') && name !== pendingEpochFile);
}
