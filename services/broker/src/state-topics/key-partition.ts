/**
 * The partition of an internal topic that stores a group or a transactional id: Java's `String.hashCode` over UTF-16
 * units, then Kafka's `Utils.abs`, which turns the smallest integer into 0. Clients and tools compute the same, so it
 * can never change.
 */
export function partitionOf(key: string, partitions: number): number {
  let hash = 0;
  for (let i = 0; i < key.length; i++) hash = (Math.imul(31, hash) + key.charCodeAt(i)) | 0;
  return (hash === -0x80000000 ? 0 : Math.abs(hash)) % partitions;
}
