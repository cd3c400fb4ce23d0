import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { batchesOf } from '@naru/record';
import { filesBelow } from '../cluster/power-loss.ts';

export const segmentPath = /-\d+\/\d{20}\.log$/;

/** The fields of a batch up to its timestamps, which include its offset and its checksum. */
const identityBytes = 43;

/**
 * Every place in a data directory that holds a byte of a segment. A broker could undo damage to the segment alone from
 * another copy of the batch, such as one in a journal, so copies are found by their contents.
 */
export function copiesOf(segment: string, position: number): { path: string; at: number }[] {
  const copies = [{ path: segment, at: position }];
  for (const batch of batchesOf(readFileSync(segment))) {
    if (position >= batch.position + batch.bytes.length) continue;
    for (const path of filesBelow(dirname(dirname(segment))).filter((other) => !segmentPath.test(other))) {
      const bytes = readFileSync(path);
      const start = bytes.lastIndexOf(batch.bytes.subarray(0, identityBytes));
      const at = start + position - batch.position;
      if (start >= 0 && at < bytes.length) copies.push({ path, at });
    }
    break;
  }
  return copies;
}
