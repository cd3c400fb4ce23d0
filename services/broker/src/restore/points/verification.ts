import { BackupObjectError } from '../../backup-core/document.ts';
import type { Entry, Manifest } from '../../backup-core/manifest.ts';
import { objectsOf, type PageSource } from '../../backup-core/pages.ts';
import type { SavedPartition } from '../../backup-core/point.ts';
import { forEachConcurrently } from '../../log/concurrently.ts';
import { objectsOfEach, readAhead } from './read-ahead.ts';
import type { SelectedPoint } from './selection.ts';

export interface VerifyOptions {
  /** Default: all partitions of the point. */
  readonly partitions?: readonly SavedPartition[];
  readonly onVerified?: (bytes: number) => void;
}

/**
 * Reads the manifests of a point, or all its objects, and returns one line for each that is missing or damaged. Throws
 * `ObjectStoreError`, because a failed request says nothing about an object.
 */
export async function verifyPoint(
  { backup, point }: SelectedPoint,
  depth: 'manifests' | 'records',
  { partitions = point.partitions, onVerified }: VerifyOptions = {},
): Promise<string[]> {
  const problems: string[] = [];
  const note = (saved: SavedPartition, error: unknown, object?: Entry): undefined => {
    problems.push(describeDamage(saved, error, object));
  };
  const manifests = new Map<SavedPartition, Manifest>();
  await forEachConcurrently(partitions, async (saved) => {
    if (saved.manifest === undefined) return;
    const manifest = await backup.loadOutline(saved, saved.manifest).catch((error) => note(saved, error));
    if (depth === 'records' && manifest !== undefined) manifests.set(saved, manifest);
  });
  const objects = objectsOfEach(manifests, ([saved, manifest]) =>
    objectsOf(
      skippingDamage(backup, (error, page) => note(saved, error, page)),
      manifest,
    ),
  );
  const verified = readAhead(objects, async ({ owner: [saved], object }) => {
    await backup.loadObject(saved, object).catch((error) => note(saved, error, object));
  });
  for await (const [{ object }] of verified) onVerified?.(object.sizeBytes);
  return problems.sort();
}

/** A page that cannot be loaded counts as empty, unless `onError` throws. */
export function skippingDamage(source: PageSource, onError: (error: unknown, page: Entry) => void): PageSource {
  return {
    loadPage: (partition, page) =>
      source.loadPage(partition, page).catch((error: unknown) => {
        onError(error, page);
        return { entries: [], epochs: [] };
      }),
  };
}

/** Names the records that an unusable object affects. Throws any other error again. */
export function describeDamage(saved: SavedPartition, error: unknown, object?: Entry): string {
  if (!(error instanceof BackupObjectError)) throw error;
  const offsets = object === undefined ? '' : `, offsets ${object.baseOffset} to ${object.endOffset - 1}`;
  return `${saved.topic}-${saved.partition}${offsets}: ${error.message}`;
}

export const damageRemedy =
  'put an intact version of the object into the store, or restore into empty directories with an earlier --point, which lacks the later records, or with --exclude TOPIC, which leaves out all its records';
