import type { SourceItem } from '../api/connector.ts';
import type { SourceRecord } from '../api/record.ts';
import { copyOfRecord } from './own-copies.ts';

/** The items of one `yield`. They are copied only if the worker must wait, when a user's source may change them. */
export class SourcePoll {
  readonly #yielded: readonly SourceItem[];
  readonly #mayChange: boolean;
  #items: readonly SourceItem[];
  #index = 0;
  /** The end of the yielded array at the time of the copy. */
  #end: { readonly length: number; readonly last: SourceItem | undefined } | undefined;

  constructor(items: readonly SourceItem[], mayChange: boolean) {
    this.#mayChange = mayChange;
    this.#yielded = items;
    this.#items = items;
  }

  get hasItem(): boolean {
    return this.#index < this.#items.length;
  }

  get item(): SourceItem {
    return this.#items[this.#index] as SourceItem;
  }

  /** The current item and those after it. */
  get rest(): readonly SourceItem[] {
    return this.#items.slice(this.#index);
  }

  advance(): void {
    if (++this.#index < this.#items.length || this.#end === undefined) return;
    // A source that has appended items in the meantime would discard them with the others.
    if (this.#yielded[this.#end.length - 1] !== this.#end.last) return;
    [this.#items, this.#index, this.#end] = [this.#yielded, this.#end.length, undefined];
  }

  during<T>(wait: T): T {
    if (!this.#mayChange || this.#end !== undefined) return wait;
    this.#end = { length: this.#yielded.length, last: this.#yielded.at(-1) };
    [this.#items, this.#index] = [this.rest.map(copyOfItem), 0];
    return wait;
  }
}

function copyOfItem(item: SourceItem): SourceItem {
  if (item?.constructor !== Object) return item;
  const copy: { -readonly [Key in keyof SourceRecord]: SourceRecord[Key] } = copyOfRecord(item as SourceRecord);
  if (copy.offset?.constructor === Object) copy.offset = { ...copy.offset };
  return copy;
}
