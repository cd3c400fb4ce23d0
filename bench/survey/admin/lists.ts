// Makes the inputs of calls, and checks their results.

export function must(condition: unknown, what: string): void {
  if (!condition) throw new Error(`expected ${what}`);
}

export async function atLeast(count: number, results: PromiseLike<{ readonly length: number }>): Promise<void> {
  const { length } = await results;
  must(length >= count, `${count} results, not ${length}`);
}

export function times<Item>(length: number, itemOf: (index: number) => Item): Item[] {
  return Array.from({ length }, (_, index) => itemOf(index));
}
