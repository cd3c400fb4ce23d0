import { zeroUuid } from '@naru/kafka-protocol';
import { type Random, randomUuid } from '@naru/runtime';

/**
 * Identifies a request across retries, so that a retry finds the result of the first attempt. Clients can choose the
 * id. Otherwise this broker generates an id and uses it for all forwarding attempts.
 */
export function attemptId(given: string | undefined, random: Random): string {
  return given !== undefined && isUuid(given) ? given : randomUuid(random);
}

/** Whether the text is the canonical Kafka encoding of a UUID (16 bytes) other than the zero UUID. */
function isUuid(text: string): boolean {
  const bytes = Buffer.from(text, 'base64url');
  return bytes.length === 16 && bytes.toString('base64url') === text && text !== zeroUuid;
}
