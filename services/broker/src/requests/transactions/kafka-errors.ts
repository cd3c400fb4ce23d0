import { OutdatedConnectionError } from '../../transactions/coordinator/connection-fence.ts';
import type { ErrorHandler } from '../kafka/kafka-api.ts';
import type { KafkaDependencies } from '../kafka/kafka-dependencies.ts';
import { unexpected } from '../kafka/unexpected-error.ts';

/**
 * A delayed request closes its connection, because a response could only confuse a client that no longer waits for it.
 */
export function closing({ logger }: KafkaDependencies): ErrorHandler {
  const failed = unexpected(logger);
  return (error, name) => (error instanceof OutdatedConnectionError ? error.message : failed(error, name));
}
