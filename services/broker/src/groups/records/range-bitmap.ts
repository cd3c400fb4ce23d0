/** See `ShareRange` in `share_state.proto`. */
interface Offsets {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly unfinished?: Uint8Array | null | undefined;
}

/** Only for a range with a bitmap. */
export function unfinishedOffsets({ firstOffset, lastOffset, unfinished }: Offsets): number[] {
  const offsets: number[] = [];
  for (let offset = firstOffset, bit = firstOffset & 7; offset <= lastOffset; offset++, bit++) {
    if ((unfinished?.[bit >> 3] ?? 0) & (1 << (bit & 7))) offsets.push(offset);
  }
  return offsets;
}

export function unfinishedCount(range: Offsets, fromOffset = 0): number {
  if (range.unfinished) return unfinishedOffsets(range).reduce((sum, offset) => sum + Number(offset >= fromOffset), 0);
  return range.lastOffset - Math.max(range.firstOffset, fromOffset) + 1;
}
