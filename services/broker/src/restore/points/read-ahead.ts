import type { DataObject } from '../../backup-core/manifest.ts';

/** These limits hide the latency of the store, and keep the memory independent of the size of a backup. */
const requestsMax = 32;
const bytesMax = 64 * 1024 * 1024;

/** Yields each item with the result of `load`, in order, while the following objects are being downloaded. */
export async function* readAhead<Item extends { readonly object: DataObject }, Result>(
  items: AsyncIterable<Item>,
  load: (item: Item) => Promise<Result>,
): AsyncGenerator<readonly [Item, Result]> {
  const loading: Promise<readonly [Item, Result]>[] = [];
  let loadingBytes = 0;
  for await (const item of items) {
    const loaded = load(item).then((result) => [item, result] as const);
    // The error is thrown when the turn of this item comes.
    loaded.catch(() => {});
    loading.push(loaded);
    loadingBytes += item.object.sizeBytes;
    while (loading.length >= requestsMax || loadingBytes >= bytesMax) {
      const first = await (loading.shift() as typeof loaded);
      loadingBytes -= first[0].object.sizeBytes;
      yield first;
    }
  }
  yield* loading;
}

/** The data objects of each owner in turn, as items for `readAhead`. */
export async function* objectsOfEach<Owner>(
  owners: Iterable<Owner>,
  objectsOf: (owner: Owner) => AsyncIterable<DataObject>,
): AsyncGenerator<{ readonly owner: Owner; readonly object: DataObject }> {
  for (const owner of owners) for await (const object of objectsOf(owner)) yield { owner, object };
}
