import { errorCodes, type KafkaErrorName, kafkaError } from '@naru/kafka-protocol';
import type { GroupCoordinator } from '../../groups/coordinator/group-coordinator.ts';
import type { CoordinatorLookup } from '../../state-topics/coordinator-lookup.ts';

export interface GroupDependencies {
  readonly coordinator: GroupCoordinator;
  readonly lookup: CoordinatorLookup;
  readonly brokerId: number;
}

export interface WireError {
  readonly errorCode: number;
  readonly errorMessage: string;
}

export const noError: WireError = { errorCode: errorCodes.NONE, errorMessage: '' };

/** An undefined `error` means success. `message` defaults to the standard text of the error. */
export function wireError(error: KafkaErrorName | undefined, message?: string): WireError {
  if (error === undefined || error === 'NONE') return noError;
  const errorCode = errorCodes[error];
  return { errorCode, errorMessage: message ?? kafkaError(errorCode).message };
}
