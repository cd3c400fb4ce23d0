import { batchesOf, CommittedBatches, crc32c } from '@naru/record';
import { TaskMemory, type Workers } from '@naru/runtime';
import type { Abort } from '../backup-core/footer.ts';
import { type DigestProgress, type DigestRules, digestTask, isTableFull } from './digest-task.ts';

/** 64 MiB, which is enough for three million keys. */
const defaultSlotsMax = 4 * 1024 * 1024;
/** The table begins at this share of its limit, because most logs have far fewer keys than records. */
const firstShare = 1 / 16;

/** One copy of a range of a compacted log. */
export interface CompactedCopy {
  /** Reads the whole copy, in chunks of complete batches. */
  readonly read: () => AsyncIterable<Uint8Array>;
  readonly aborts: readonly Abort[];
}

export interface Comparison extends Pick<DigestRules, 'startOffset' | 'countsTombstones'> {
  /** The last stable offset of the cut. No cleaner has passed it, so the batches from here on must be identical. */
  readonly stableOffset: number;
  /** An upper bound of the number of keys in either copy. */
  readonly keysMax: number;
  readonly slotsMax?: number;
  readonly workers: Workers;
}

/**
 * Whether each key has the same latest committed record in both copies, however far each of them is compacted. Keys
 * that do not fit into the table are compared in several passes, so the memory is bounded.
 */
export function haveSameValues(first: CompactedCopy, second: CompactedCopy, comparison: Comparison): Promise<boolean> {
  const { startOffset, countsTombstones, keysMax, slotsMax = defaultSlotsMax } = comparison;
  const limit = Math.min(slotsMax, 2 * keysMax + 4);
  let slots = Math.min(limit, Math.max(4, Math.ceil(firstShare * slotsMax)));
  const memory = [new TaskMemory(), new TaskMemory()] as const;
  const compare = async (slice: number, slices: number): Promise<boolean> => {
    const rules = { startOffset, countsTombstones, slots, slice, slices };
    const one = await digestOf(first, rules, comparison, memory);
    const other = one && (await digestOf(second, rules, comparison, memory));
    if (other !== undefined) return one === other;
    if (slots < limit) {
      slots = Math.min(limit, 4 * slots);
      return compare(slice, slices);
    }
    return (await compare(slice, 2 * slices)) && compare(slice + slices, 2 * slices);
  };
  return compare(0, 1);
}

/** Returns undefined if the slice has too many keys. */
async function digestOf(
  copy: CompactedCopy,
  rules: DigestRules,
  { stableOffset, workers }: Comparison,
  memory: readonly [table: TaskMemory, batches: TaskMemory],
): Promise<string | undefined> {
  const committed = new CommittedBatches(copy.aborts);
  let progress: DigestProgress = { sum: 0, keys: 0, position: 0 };
  let unstableCrc = 0;
  memory[0].bytes.fill(0);
  for await (const chunk of copy.read()) {
    const keyed = memory[1].reserve(chunk.length);
    let end = 0;
    for (const { header, bytes } of batchesOf(chunk)) {
      if (header.baseOffset >= stableOffset) unstableCrc = crc32c(bytes, unstableCrc);
      else if (!committed.isAborted(header, bytes) && !header.isControl) {
        keyed.set(bytes, end);
        end += bytes.length;
      }
    }
    for (let position = 0; position < end; position = progress.position) {
      progress = await workers.run(digestTask, { ...rules, ...progress, position, end }, { memory });
      if (isTableFull(rules, progress.keys)) return undefined;
    }
  }
  return `${progress.sum} ${unstableCrc}`;
}
