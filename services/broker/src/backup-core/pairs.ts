import type { PartitionImage } from '../metadata/metadata-image.ts';

export type Pair = readonly [uploader: number, witness: number];

/**
 * The pairs that may save a partition, in the order in which they try. `members` are its usable in-sync replicas. The
 * witness is on another host, unless all replicas share one, and only a single replica checks itself.
 */
export function pairsOf(
  { replicas, adding }: Pick<PartitionImage, 'replicas' | 'adding'>,
  members: readonly number[],
  hosts: ReadonlyMap<number, string>,
): Pair[] {
  const settled = replicas.filter((id) => !adding.includes(id));
  const spansHosts = new Set(settled.flatMap((id) => hosts.get(id) ?? [])).size > 1;
  const mayWitness = (uploader: number, id: number): boolean =>
    spansHosts ? hosts.get(id) !== hosts.get(uploader) : id !== uploader || settled.length === 1;
  // The order of the replicas differs between partitions, which spreads the work.
  const ordered = replicas.filter((id) => members.includes(id));
  return ordered.flatMap((uploader, index) => {
    const following = [...ordered.slice(index + 1), ...ordered.slice(0, index + 1)];
    const witness = following.find((id) => mayWitness(uploader, id));
    return witness === undefined ? [] : [[uploader, witness] as const];
  });
}
