/**
 * Returns the first index below `count` at which `holds` is true, or `count` if there is none. If `holds` is true at an
 * index, it must be true at all later ones.
 */
export function binarySearch(count: number, holds: (index: number) => boolean): number {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
