/** Shares round trips and syncs among many calls, while each call still ends well within its timeout. */
export const callsAtOnce = 32;

export function* batchesOf<T>(items: readonly T[], size: number): Generator<T[]> {
  for (let start = 0; start < items.length; start += size) yield items.slice(start, start + size);
}

/** Returns the value, or throws the reason. */
export function outcomeOf<T>(result: PromiseSettledResult<T>): T {
  if (result.status === 'rejected') throw result.reason;
  return result.value;
}

/** Reads for several items at a time. The results and the first error come in the order of the items. */
export async function* readEach<Item, Result>(
  items: readonly Item[],
  read: (item: Item) => Promise<Result>,
): AsyncGenerator<readonly [Item, Result]> {
  for (const batch of batchesOf(items, callsAtOnce))
    for (const [i, result] of (await Promise.allSettled(batch.map(read))).entries())
      yield [batch[i] as Item, outcomeOf(result)];
}
