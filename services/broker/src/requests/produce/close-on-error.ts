import { errorCodes, kafkaError } from '@naru/kafka-protocol';

/**
 * Handles the results of a produce request with acks=0, whose client receives no response. The first error closes the
 * connection or stream, as in Kafka. Otherwise the client would keep producing to a former leader until its metadata
 * expires. Returns whether `end` was called.
 */
export function closeOnError<Result extends { readonly errorCode: number }>(
  results: readonly Result[],
  end: (refused: Result, errorName: string) => void,
): boolean {
  const refused = results.find(({ errorCode }) => errorCode !== errorCodes.NONE);
  if (refused === undefined) return false;
  end(refused, kafkaError(refused.errorCode).name);
  return true;
}
