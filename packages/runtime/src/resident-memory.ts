const mebibyte = 1_048_576;

/** The other end of a connection whose data waits in the kernel. */
export interface StalledPeer {
  readonly localPort: number;
  readonly host: string;
  readonly port: number;
}

/** All memory of a process, as the kernel counts it. */
export interface ResidentMemory {
  /** The limit of the container or host, at which the kernel ends the process. It can change at any time. */
  readonly limitBytes: number;
  /** The measured memory without garbage. It falls when state is deleted, even if the allocator keeps the pages. */
  readonly neededBytes: number;
  /** Whether the process has too little room to let each connection exceed the limits of the buffers. */
  readonly isShort: boolean;
  /** Announces that the memory may have grown by this much, so that it is measured in time. */
  count(bytes: number): void;
  /** Returns whether the process has room to fill a buffer of this size. Collects the garbage if that could help. */
  makeRoom(bytes: number, isAllocated: boolean): boolean;
  /** The peers that have read nothing for this long. Empty unless socket buffers take the container near its limit. */
  stalledPeers(stalledMs: number): Promise<readonly StalledPeer[]>;
  /** Runs a full garbage collection. */
  collect(): void;
  describe(): string;
}

/** Code, threads, the young generation and the caches of a fixed size. */
const fixedBytes = 128 * mebibyte;

/** How a node divides the memory that its heap leaves. The buffers are rarely all full at the same time. */
const bufferShares = {
  /** Taken twice: by the requests that are being received, and by those that are being served. */
  requests: 1 / 6,
  responses: 1 / 6,
  /** Taken twice: by the newest batches, and by the appends that wait for their sync. */
  recentBatches: 1 / 12,
  cleaner: 1 / 8,
  threads: 1 / 8,
  pool: 1 / 12,
  raftLog: 1 / 8,
} as const;

/** The size of a buffer. A function lets it follow the limit of the process. */
export type ByteLimit = number | (() => number);

export function currentBytes(limit: ByteLimit): number {
  return typeof limit === 'number' ? limit : limit();
}

/** Returns `defaultBytes`, or less if the process has no room for that at present. */
export function bufferBytes(
  heap: { readonly limitBytes: number; readonly resident?: Pick<ResidentMemory, 'limitBytes'> } | undefined,
  buffer: keyof typeof bufferShares,
  defaultBytes: number,
): number {
  if (heap?.resident === undefined) return defaultBytes;
  const { limitBytes } = heap.resident;
  // The limit of the heap can exceed that of the process. The measurement then stops the state before the heap is full.
  const leftBytes = Math.max(limitBytes - heap.limitBytes - fixedBytes, limitBytes / 4);
  return Math.min(defaultBytes, Math.ceil((bufferShares[buffer] * leftBytes) / mebibyte) * mebibyte);
}
