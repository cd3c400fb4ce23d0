/**
 * Limits for one message. Kafka's protocol has none; without them a few bytes could allocate a lot of memory
 * (KAFKA-14063).
 */
export const limits = {
  /** Total elements of all arrays in a message. */
  elementsMax: 200_000,
  /** The corresponding limit for a response. The metadata of a partition with three replicas has seven elements. */
  responseElementsMax: 2_000_000,
  /** As in Kafka, strings are limited to a 16-bit length even where the encoding allows more. */
  stringBytesMax: 32_767,
  /** Tagged fields of one struct. */
  tagsMax: 64,
} as const;
