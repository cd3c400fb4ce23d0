import { binarySearch } from '@naru/runtime';
import type { PatternPermissions } from './acl-permissions.ts';

/** A prefix, linked to the longest other prefix that it begins with. */
interface Prefix {
  readonly text: string;
  permissions: PatternPermissions;
  shorter: Prefix | undefined;
}

/**
 * The prefixed patterns of one resource type, sorted by text. Every string that sorts between a prefix of a name and
 * the name itself begins with that prefix. The prefixes of a name therefore form a chain, which one binary search
 * finds.
 */
export class PrefixTable {
  readonly #sorted: Prefix[] = [];

  /** The permissions of all prefixes of `name`. */
  of(name: string): readonly PatternPermissions[] {
    const found: PatternPermissions[] = [];
    for (let prefix = this.#longestOf(name); prefix !== undefined; prefix = prefix.shorter)
      found.push(prefix.permissions);
    return found;
  }

  set(text: string, permissions: PatternPermissions): void {
    const shorter = this.#longestOf(text);
    if (shorter?.text === text) {
      shorter.permissions = permissions;
      return;
    }
    const added: Prefix = { text, permissions, shorter };
    const at = this.#countUpTo(text);
    for (const longer of this.#beginningWith(text, at)) if (longer.shorter === shorter) longer.shorter = added;
    this.#sorted.splice(at, 0, added);
  }

  delete(text: string): void {
    const at = this.#countUpTo(text) - 1;
    const removed = this.#sorted[at];
    if (removed?.text !== text) return;
    this.#sorted.splice(at, 1);
    for (const longer of this.#beginningWith(text, at)) {
      if (longer.shorter === removed) longer.shorter = removed.shorter;
    }
  }

  #longestOf(name: string): Prefix | undefined {
    let prefix = this.#sorted[this.#countUpTo(name) - 1];
    while (prefix !== undefined && !name.startsWith(prefix.text)) prefix = prefix.shorter;
    return prefix;
  }

  *#beginningWith(text: string, from: number): Iterable<Prefix> {
    for (let at = from; this.#sorted[at]?.text.startsWith(text); at++) yield this.#sorted[at] as Prefix;
  }

  /** The number of prefixes that sort before or equal to `text`. */
  #countUpTo(text: string): number {
    return binarySearch(this.#sorted.length, (index) => (this.#sorted[index] as Prefix).text > text);
  }
}
