export type DiffLine = readonly [change: 'same' | 'added' | 'removed', text: string];

/** Beyond this size of the table, the whole middle of the texts is shown as replaced. */
const cellsMax = 16_000_000;

/** Compares two texts by their longest common subsequence of lines. The comma that JSON needs is not a difference. */
export function differences(before: string, after: string): DiffLine[] {
  const [old, current] = [before.split(/\r?\n/), after.split(/\r?\n/)];
  const [a, b] = [old, current].map((lines) => lines.map((line) => line.replace(/,$/, ''))) as [string[], string[]];
  let [start, endA, endB] = [0, a.length, b.length];
  while (start < endA && start < endB && a[start] === b[start]) start++;
  while (endA > start && endB > start && a[endA - 1] === b[endB - 1]) [endA, endB] = [endA - 1, endB - 1];
  const width = endB - start + 1;
  const cells = (endA - start + 1) * width;
  const common = new Uint16Array(cells > cellsMax ? 0 : cells);
  const at = (i: number, j: number): number => common[(i - start) * width + j - start] ?? 0;
  for (let i = endA - 1; i >= start && common.length > 0; i--) {
    for (let j = endB - 1; j >= start; j--) {
      common[(i - start) * width + j - start] =
        a[i] === b[j] ? at(i + 1, j + 1) + 1 : Math.max(at(i + 1, j), at(i, j + 1));
    }
  }
  const same = (text: string): DiffLine => ['same', text];
  const lines = current.slice(0, start).map(same);
  for (let [i, j] = [start, start]; i < endA || j < endB; ) {
    if (i < endA && j < endB && a[i] === b[j]) {
      lines.push(same(current[j++]!));
      i++;
    } else if (j === endB || (i < endA && at(i + 1, j) >= at(i, j + 1))) lines.push(['removed', old[i++]!]);
    else lines.push(['added', current[j++]!]);
  }
  return lines.concat(current.slice(endB).map(same));
}
