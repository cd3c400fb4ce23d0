import {
  type DataObject,
  decodeManifest,
  decodePage,
  decodePoint,
  entryKey,
  isPage,
  type Manifest,
  objectKey,
  type Page,
} from '@naru/broker/backup';

/** The data objects of a manifest. Checkers cannot wait, so they read the pages directly from the bucket. */
export function storedObjectsOf(manifest: Manifest, read: (key: string, page: Page) => Uint8Array): DataObject[] {
  return manifest.entries.flatMap((entry) => {
    if (!isPage(entry)) return entry;
    const key = entryKey(manifest, entry);
    return storedObjectsOf({ ...manifest, ...decodePage(key, read(key, entry)) }, read);
  });
}

/** The keys of a point and of everything that it names. */
export function storedKeysOf(objects: ReadonlyMap<string, Buffer>, backupId: string, name: string): string[] {
  const keys: string[] = [];
  const read = (key: string): Buffer => {
    keys.push(`${backupId}/${key}`);
    return objects.get(`${backupId}/${key}`) as Buffer;
  };
  for (const saved of decodePoint(name, read(`points/${name}`)).partitions) {
    // The store may have applied the write of a point after its objects had expired.
    if (!saved.manifest || !objects.has(`${backupId}/${objectKey(saved, saved.manifest, 'manifest')}`)) continue;
    const manifest = decodeManifest(name, read(objectKey(saved, saved.manifest, 'manifest')));
    for (const object of storedObjectsOf(manifest, read)) read(entryKey(saved, object));
  }
  return keys;
}
