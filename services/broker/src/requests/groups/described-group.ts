import { errorCodes, noAuthorizedOperations } from '@naru/kafka-protocol';
import type { Access } from '../authorization/access.ts';
import { authorizedOperations } from '../kafka/authorized-operations.ts';
import { orNull } from '../kafka/wire-values.ts';
import { type WireError, wireError } from './group-dependencies.ts';

interface DescribedGroup extends WireError {
  readonly groupId: string;
  readonly state: string;
  readonly groupEpoch: number;
  readonly assignmentEpoch?: number;
}

/** The fields that the descriptions of consumer, share and streams groups have in common in Kafka's protocol. */
export function commonFields(group: DescribedGroup, access: Access, includesOperations: boolean) {
  const { groupId, groupEpoch, assignmentEpoch = groupEpoch } = group;
  const isNameless = groupId === '' && group.errorCode === errorCodes.GROUP_ID_NOT_FOUND;
  const { errorCode, errorMessage } = isNameless ? wireError('INVALID_GROUP_ID') : group;
  const hasOperations = includesOperations && errorCode === errorCodes.NONE;
  return {
    errorCode,
    errorMessage: orNull(errorMessage),
    groupState: group.state,
    groupEpoch: Math.max(0, groupEpoch),
    assignmentEpoch: Math.max(0, assignmentEpoch),
    authorizedOperations: hasOperations ? authorizedOperations(access, 'group', groupId) : noAuthorizedOperations,
  };
}
