/** The maximum number of partitions that a message names. The rest are only counted. */
const shownMax = 3;

export function list(what: string, ids: readonly number[]): string {
  if (ids.length === 0) return 'none';
  return `${what}${ids.length === 1 ? '' : 's'} ${ids.join(', ')}`;
}

export function shown<Item>(items: readonly Item[], textOf: (item: Item) => string = String): string {
  const more = items.length - shownMax;
  return items.slice(0, shownMax).map(textOf).join(', ') + (more > 0 ? ` and ${more} more` : '');
}

/** Caches the result for the last key, which must change whenever the result may change. */
export function lastOf<Key, Result = string | undefined>(look: (key: Key) => Result): (key: Key) => Result {
  let last: { readonly key: Key; readonly result: Result } | undefined;
  return (key) => {
    if (last === undefined || last.key !== key) last = { key, result: look(key) };
    return last.result;
  };
}
