import {
  BatchQueue,
  bytesOfOperations,
  type Disk,
  type DiskFile,
  isDiskError,
  isOutOfSpace,
  type ReserveFile,
  type Runtime,
  SpaceReserve,
  type Store,
  type StoreOperation,
  type Timer,
} from '@naru/runtime';

const adjustEveryMs = 1_000;
/** Space for the entries that are written while the disk is full. */
const growthBytes = 1_048_576;
/** With less free space, a batch gets its loan in advance, because a failed batch costs a reopening of the store. */
const scarceBytes = 65_536;

/**
 * Keeps a coordinator working on a disk that another program has filled. Brokers delete nothing without the
 * coordinators, so that disk would otherwise stay full. Every write of `runtime` can borrow from the reserve.
 */
export function holdReserve(
  machine: Runtime,
  directory: string,
  file: ReserveFile | undefined,
): { readonly runtime: Runtime; close(): Promise<void> } {
  if (file === undefined) return { runtime: machine, close: async () => {} };
  const { disk, stores, timers } = machine;
  const reserve = new SpaceReserve(file);
  let freeBytes = Number.POSITIVE_INFINITY;
  let timer: Timer | undefined;
  let isClosed = false;
  const adjust = async (): Promise<void> => {
    try {
      const wanted = await wantedBytes(disk, directory);
      freeBytes = await disk.freeBytes(directory);
      if (!isClosed) reserve.adjust(wanted, freeBytes);
    } catch (error) {
      // The writes of the Raft log report a disk that has failed.
      if (!isDiskError(error)) throw error;
    }
    if (!isClosed) timer = timers.after(adjustEveryMs, () => void adjust());
  };
  void adjust();
  const open = (path: string): Promise<Store> =>
    coveredStore(
      () => stores.open(path),
      reserve,
      () => freeBytes < scarceBytes,
    );
  return {
    runtime: { ...machine, disk: coveredDisk(disk, reserve), stores: { open } },
    close: async () => {
      isClosed = true;
      timer?.cancel();
    },
  };
}

/** A restart, a compaction and a snapshot write a second copy of the state before they remove the first. */
async function wantedBytes(disk: Disk, directory: string): Promise<number> {
  let storedBytes = 0;
  for (const part of [`${directory}/raft`, `${directory}/snapshots`]) {
    if ((await disk.stat(part)) === undefined) continue;
    for (const name of await disk.list(part)) storedBytes += (await disk.stat(`${part}/${name}`))?.size ?? 0;
  }
  const totalBytes = await disk.totalBytes(directory);
  return Math.min(Math.min(growthBytes, totalBytes / 32) + 2 * storedBytes, totalBytes / 8);
}

/**
 * A store accepts no batch after one has failed, so it is reopened, which recovers it as a restart would. The batch is
 * then complete or missing, and applying it again has the same result in both cases.
 */
async function coveredStore(
  open: () => Promise<Store>,
  reserve: SpaceReserve,
  isScarce: () => boolean,
): Promise<Store> {
  let store = await reserve.cover(open);
  let hasFailed = false;
  const write = async (operations: readonly StoreOperation[], sync: boolean): Promise<void> => {
    if (hasFailed) store = await open();
    hasFailed = false;
    try {
      await store.batch(operations, { sync });
    } catch (error) {
      hasFailed = isOutOfSpace(error);
      if (hasFailed) await store.close();
      throw error;
    }
  };
  // No batch may overtake one that is being repeated.
  const queue = new BatchQueue((operations, sync) =>
    isScarce()
      ? reserve.lend(() => write(operations, sync), bytesOfOperations(operations))
      : reserve.cover(() => write(operations, sync)),
  );
  return {
    get: (key) => store.get(key),
    entries: (range) => store.entries(range),
    batch: (operations, { sync }) => queue.add(operations, sync),
    close: () => queue.drained().then(() => store.close()),
  };
}

function coveredDisk(disk: Disk, reserve: SpaceReserve): Disk {
  return {
    open: async (path, options) => coveredFile(await reserve.cover(() => disk.open(path, options)), reserve),
    openNow: (path, options) =>
      coveredFile(
        reserve.coverNow(() => disk.openNow(path, options)),
        reserve,
      ),
    makeDirectory: (path) => reserve.cover(() => disk.makeDirectory(path)),
    replaceFile: (path, content) => reserve.cover(() => disk.replaceFile(path, content)),
    rename: (from, to) => reserve.cover(() => disk.rename(from, to)),
    list: (path) => disk.list(path),
    stat: (path) => disk.stat(path),
    readFile: (path) => disk.readFile(path),
    remove: (path) => disk.remove(path),
    syncDirectory: (path) => disk.syncDirectory(path),
    freeBytes: (path) => disk.freeBytes(path),
    totalBytes: (path) => disk.totalBytes(path),
    lock: (path) => disk.lock(path),
  };
}

function coveredFile(file: DiskFile, reserve: SpaceReserve): DiskFile {
  return {
    path: file.path,
    get size() {
      return file.size;
    },
    append: (chunks) => reserve.coverNow(() => file.append(chunks)),
    writeAt: (position, bytes) => reserve.coverNow(() => file.writeAt(position, bytes)),
    read: (position, length, into) => file.read(position, length, into),
    readNow: (position, length) => file.readNow(position, length),
    truncate: (size) => file.truncate(size),
    sync: () => file.sync(),
    close: () => file.close(),
  };
}
