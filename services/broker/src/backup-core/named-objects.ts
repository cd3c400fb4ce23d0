import type { BackupStore } from './backup-store.ts';
import { unlessUnusable } from './document.ts';
import { entryKey, objectKey, parseObjectKey } from './keys.ts';
import { isPage, type Page, type PageContent } from './manifest.ts';
import type { SavedPartition } from './point.ts';

/** The objects of one partition that some points name. It loads only the pages that a question needs. */
export class NamedObjects {
  readonly #store: BackupStore;
  readonly #unread: SavedPartition[];
  readonly #keys = new Set<string>();
  readonly #unreadPages = new Map<Page, SavedPartition>();
  /** An unreadable manifest or page may name any object up to its own round. */
  #unknownRound = -1;

  constructor(store: BackupStore, versions: readonly SavedPartition[]) {
    this.#store = store;
    this.#unread = [...versions];
    for (const saved of versions) if (saved.manifest) this.#keys.add(objectKey(saved, saved.manifest, 'manifest'));
  }

  /** `mayList` must be true for every page above the object. Calls must not overlap. */
  async has(key: string, mayList: (page: Page) => boolean): Promise<boolean> {
    if (key.endsWith('.manifest')) return this.#keys.has(key);
    for (const saved of this.#unread.splice(0)) {
      if (saved.manifest) await this.#add(saved, saved.manifest.round, this.#store.loadManifest(saved, saved.manifest));
    }
    for (const [page, saved] of this.#unreadPages) {
      if (this.#keys.has(key)) break;
      if (!mayList(page)) continue;
      this.#unreadPages.delete(page);
      await this.#add(saved, page.round, this.#store.loadPage(saved, page));
    }
    return this.#keys.has(key) || (parseObjectKey(key)?.round ?? -1) <= this.#unknownRound;
  }

  async #add(saved: SavedPartition, round: number, loading: Promise<PageContent>): Promise<void> {
    const content = await loading.catch(unlessUnusable);
    if (content === undefined) this.#unknownRound = Math.max(this.#unknownRound, round);
    for (const entry of content?.entries ?? []) {
      const key = entryKey(saved, entry);
      if (isPage(entry) && !this.#keys.has(key)) this.#unreadPages.set(entry, saved);
      this.#keys.add(key);
    }
  }
}
