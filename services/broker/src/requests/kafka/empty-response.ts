import { IsolatedError } from '../response-source.ts';
import type { KafkaResult } from './kafka-api.ts';
import type { KafkaDependencies } from './kafka-dependencies.ts';

/**
 * Sends the response to a fetch that has found no records. A successor may have some, and Kafka's clients would only
 * look for it after `metadata.max.age.ms`, so an isolated broker closes the connection after the response.
 */
export function respondWithoutRecords<Response>(
  deps: KafkaDependencies,
  respond: (result: KafkaResult<Response>) => void,
  response: Response,
): void {
  if (!deps.leaders.mayMissElections) respond({ kind: 'response', response });
  else {
    void Promise.resolve(deps.currency.check()).then((currency) => {
      respond({
        kind: 'response',
        response,
        closing: currency === 'isolated' ? new IsolatedError(deps).message : undefined,
      });
    });
  }
}
