import type { coordinator as wire } from '@naru/rpc';
import type { WatchListener, Znode, Zxid } from './session.ts';
import { changeOf, znodeOf } from './wire.ts';

/**
 * One watch of a session, across reconnects. After a broken link, the watch requests the changes after `#zxid`. The
 * coordinator sends these changes, or a new snapshot if it no longer has them.
 */
export class ClientWatch {
  readonly id: number;
  readonly path: string;
  readonly recursive: boolean;
  readonly listener: WatchListener;
  /** The listener has received all changes up to this zxid. */
  #zxid: Zxid = 0;
  #parts: Znode[] = [];
  /**
   * The watch has caught up on this link. From then on, the coordinator sends the changes up to a zxid before it
   * reports that zxid.
   */
  #live = false;

  constructor(id: number, path: string, recursive: boolean, listener: WatchListener) {
    this.id = id;
    this.path = path;
    this.recursive = recursive;
    this.listener = listener;
  }

  request(): wire.Watch {
    const isScan = this.listener.onPart && true;
    return { watchId: this.id, path: this.path, recursive: this.recursive, afterZxid: this.#zxid, isScan };
  }

  onSnapshot({ nodes, zxid, done }: wire.WatchSnapshot): void {
    if (this.listener.onPart) this.listener.onPart(nodes.map(znodeOf), zxid);
    else for (const node of nodes) this.#parts.push(znodeOf(node));
    if (!done) return;
    const whole = this.#parts;
    this.#parts = [];
    this.#zxid = zxid;
    this.listener.onSnapshot(whole, zxid);
  }

  /** An empty list means that the watch is complete up to `zxid`. */
  onChanges({ changes, zxid }: wire.WatchChanges): void {
    if (changes.length === 0) this.#live = true;
    if (zxid <= this.#zxid) return;
    this.#zxid = zxid;
    if (changes.length > 0) this.listener.onChanges(changes.map(changeOf), zxid);
  }

  /**
   * Handles a broken link. `seenZxid` is the latest zxid that the coordinator reported on the link. A live watch has
   * received all its changes up to that zxid, so it resumes from there rather than from its last change, which may be
   * much older.
   */
  onBroken(seenZxid: Zxid): void {
    if (this.#live) this.#zxid = Math.max(this.#zxid, seenZxid);
    this.#live = false;
    this.#parts = [];
  }
}
