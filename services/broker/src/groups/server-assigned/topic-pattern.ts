import { RE2JS, RE2JSException } from 're2js';

/**
 * Compiles the pattern of a subscription. As in Kafka, the syntax is RE2, which matches any pattern in linear time.
 * Returns undefined if the pattern is invalid.
 */
export function topicPattern(source: string): ((topic: string) => boolean) | undefined {
  try {
    const pattern = RE2JS.compile(source);
    return (topic) => pattern.matches(topic);
  } catch (error) {
    if (error instanceof RE2JSException) return undefined;
    throw error;
  }
}
