/**
 * Sorts items in the order in which Java's HashSet iterates over their names. Parts of Java's topology descriptions
 * have this order. `isCopy` means that the set was copied from a collection, which determines its initial capacity.
 */
export function inHashOrder<T>(items: readonly T[], nameOf: (item: T) => string, isCopy: boolean): T[] {
  let capacity = 16;
  while (items.length > capacity * 0.75 || (isCopy && items.length === capacity * 0.75)) capacity *= 2;
  const bucket = (item: T): number => {
    const hash = hashCode(nameOf(item));
    return (hash ^ (hash >>> 16)) & (capacity - 1);
  };
  return items.toSorted((a, b) => bucket(a) - bucket(b));
}

/** Java's `String.hashCode`. */
function hashCode(text: string): number {
  let hash = 0;
  for (let i = 0; i < text.length; i++) hash = (Math.imul(31, hash) + text.charCodeAt(i)) | 0;
  return hash;
}
