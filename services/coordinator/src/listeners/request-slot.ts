import type { WatchFeed } from './watch-feed.ts';
import type { ReadRequest, Response } from './wire.ts';

/**
 * A client request that has no response yet. A write is complete when it is decided. A read or a watch is complete when
 * a read barrier that started after its arrival has passed.
 */
export type Slot =
  | { readonly kind: 'write'; propose: (() => void) | undefined; response: Response | undefined }
  | { readonly kind: 'close'; propose: (() => void) | undefined; response: Response | undefined }
  | { readonly kind: 'read'; readonly xid: number; readonly request: ReadRequest; ready: boolean }
  | { readonly kind: 'watch'; readonly feed: WatchFeed; ready: boolean };
