import type { Damage } from '../metadata/backup-state.ts';
import type { BackupStore } from './backup-store.ts';
import { BackupObjectError } from './document.ts';
import type { Block } from './footer.ts';
import { entryKey, objectKey, parseObjectKey } from './keys.ts';
import { type DataObject, type Entry, isPage, type Manifest, type PartitionId } from './manifest.ts';
import type { SavedPartition } from './point.ts';

/** Bounds the memory of a check, and the time for which its checksums occupy the event loop. */
const requestBytes = 1_048_576;

export interface Check {
  readonly store: BackupStore;
  /** Applies the limit on downloads. */
  readonly pace: (bytes: number) => Promise<void>;
  /** Called in the order of the offsets. A page that is not wanted is skipped with all that it lists. */
  readonly isWanted: (entry: Entry) => boolean;
  /** The offsets whose content is verified, by default all. Of other objects, only the footers are read. */
  readonly content?: readonly [from: number, to: number] | undefined;
  /** Returns whether the records of an unusable object are in the store again. */
  readonly repair: (manifest: Manifest, object: DataObject) => Promise<boolean>;
}

type Checked = Pick<SavedPartition, keyof PartitionId | 'topic' | 'startOffset' | 'endOffset' | 'manifest'>;

/**
 * Reads a manifest and its wanted entries from the store, and yields those that stay unusable. Throws
 * `ObjectStoreError`, because a failed request says nothing about an object.
 */
export async function* damageOf(saved: Checked, check: Check): AsyncGenerator<Damage> {
  const { store, pace, isWanted, repair } = check;
  const { topic, partition, startOffset, manifest: id } = saved;
  if (id === undefined) return;
  const damage = (key: string, { code }: BackupObjectError, entry?: Entry): Damage => {
    const fromOffset = Math.max(startOffset, entry?.baseOffset ?? 0);
    return { key, code, topic, partition, fromOffset, endOffset: (entry ?? saved).endOffset };
  };
  const manifest = await store.loadOutline(saved, id).catch(asResult);
  if (manifest instanceof BackupObjectError) return yield damage(objectKey(saved, id, 'manifest'), manifest);
  const ahead = manifest.entries.toReversed();
  for (let entry = ahead.pop(); entry !== undefined; entry = ahead.pop()) {
    if (entry.endOffset <= startOffset || !isWanted(entry)) continue;
    await pace(isPage(entry) ? entry.documentBytes : entry.footerBytes);
    const result = await (isPage(entry) ? store.loadPage(saved, entry) : verify(saved, entry, check)).catch(asResult);
    if (!(result instanceof BackupObjectError)) ahead.push(...(result?.entries.toReversed() ?? []));
    else if (isPage(entry) || !(await repair(manifest, entry))) yield damage(entryKey(saved, entry), result, entry);
  }
}

/** Selects the entries with these keys, and the pages that may list them. */
export function leadingTo(partition: PartitionId, keys: readonly string[]): (entry: Entry) => boolean {
  const rounds = keys.flatMap((key) => parseObjectKey(key)?.round ?? []);
  return (entry) =>
    isPage(entry)
      ? rounds.some((round) => entry.firstRound <= round && round <= entry.round)
      : keys.includes(entryKey(partition, entry));
}

async function verify(partition: PartitionId, object: DataObject, check: Check): Promise<undefined> {
  const { store, pace, content: [from, to] = [0, object.endOffset] } = check;
  const { blocks } = await store.loadFooter(partition, object);
  if (from >= to) return;
  const wanted = blocks.filter(({ endOffset }, index) => endOffset > from && (blocks[index - 1]?.endOffset ?? 0) < to);
  const run: Block[] = [];
  for (const block of wanted) {
    await pace(block.sizeBytes);
    run.push(block);
    const runBytes = block.position + block.sizeBytes - (run[0] as Block).position;
    if (runBytes >= requestBytes || block === wanted.at(-1)) await store.loadBlocks(partition, object, run.splice(0));
  }
}

function asResult(error: unknown): BackupObjectError {
  if (error instanceof BackupObjectError) return error;
  throw error;
}
