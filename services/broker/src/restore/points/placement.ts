/**
 * Returns a function that translates the replicas of a partition from the brokers `before` to the brokers `after`. A
 * broker in both keeps its replicas, and new brokers succeed the missing ones in the order of their ids, which keeps
 * the spread over racks. The remaining replicas are spread evenly, or dropped if every broker has the partition.
 */
export function replicaTranslator(
  before: readonly number[],
  after: readonly number[],
): (replicas: readonly number[]) => number[] {
  const missing = before.filter((id) => !after.includes(id)).sort((a, b) => a - b);
  const added = after.filter((id) => !before.includes(id)).sort((a, b) => a - b);
  // The broker that has waited longest for a remaining replica comes first.
  const turns = new Set(after);
  return (replicas) => {
    const placed = replicas.map((id) => (after.includes(id) ? id : added[missing.indexOf(id)]));
    for (const [index, id] of placed.entries()) {
      if (id !== undefined) continue;
      const next = [...turns].find((candidate) => !placed.includes(candidate));
      if (next === undefined) break;
      placed[index] = next;
      turns.delete(next);
      turns.add(next);
    }
    return placed.filter((id) => id !== undefined);
  };
}
