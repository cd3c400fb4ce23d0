import { baseOffsetsIn, offsetBefore } from '../segment/segment.ts';

/**
 * The log start offset of formats 1 to 3. A deletion left it in the name of a `.logstart` file, in the checkpoint of the
 * data directory, and as the start of the first leader epoch. One wrong number must not delete records (row 64), so an
 * offset within the segments needs two sources. Any one source explains why earlier segments are missing.
 */
export function logStartOf(
  { files, checkpointedStart }: { readonly files: readonly string[]; readonly checkpointedStart: number },
  firstEpochStart: number | undefined,
): number {
  const marked = Math.max(0, ...files.flatMap((name) => offsetBefore('.logstart', name) ?? []));
  // A log without batches has no epochs to contradict its marker file.
  const [highest = 0, second = 0] = [marked, checkpointedStart, firstEpochStart ?? marked].sort((a, b) => b - a);
  const [first = highest] = baseOffsetsIn(files);
  return Math.max(second, Math.min(first, highest));
}
