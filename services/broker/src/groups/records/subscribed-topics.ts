import { ProtocolError, Reader } from '@naru/kafka-protocol';

/** The smallest topic name is a length without characters. */
const topicBytesMin = 2;

/**
 * Returns the topics in a consumer's metadata (ConsumerProtocolSubscription: int16 version, array of strings, then
 * fields that are ignored). Returns undefined for any other format, because brokers do not validate these bytes.
 */
export function subscribedTopics(subscription: Uint8Array): ReadonlySet<string> | undefined {
  try {
    const reader = new Reader(subscription);
    if (reader.int16() < 0) return undefined;
    const count = reader.checkCount(reader.int32(), topicBytesMin);
    const topics = new Set<string>();
    for (let i = 0; i < count; i++) {
      const topic = reader.string(reader.int16());
      if (topic === null) return undefined;
      topics.add(topic);
    }
    return topics;
  } catch (error) {
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}
