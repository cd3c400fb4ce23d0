import { shareMethods, type shares } from '@naru/rpc';
import { isCount } from '../../groups/records/share-group-records.ts';
import type { Caller } from '../../security/caller.ts';
import { invalidRequest, type ShareError } from '../../shares/core/share-rules.ts';
import { listDeadJobs, retryDeadJobs } from '../../shares/dead-job-calls.ts';
import type { ShareLeader } from '../../shares/share-leader.ts';
import type { SharePartition } from '../../shares/share-partition.ts';
import type { Resources } from '../authorization/access.ts';
import { wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { noError, type WireError, wireError } from '../groups/group-dependencies.ts';
import { whileLoading } from '../limits/growth.ts';
import { largeCost } from '../limits/request-costs.ts';
import { invalidGroupId } from './share-sessions.ts';

const jobsPerRequestMax = 2_000;

export const listDeadJobsApi = defineApi(shareMethods.listDeadJobs, {
  cost: largeCost,
  rule: wholeRequest(
    [need('describe', 'group'), need('describe', 'topic')],
    resourcesOf<shares.ListDeadJobsRequest>,
    notListed,
  ),
  handle: async ({ shares: { leader } }, request, caller) => {
    if (request.maxJobs < 1 || request.maxJobs > jobsPerRequestMax) {
      return notListed(invalidRequest(`The number of jobs must be between 1 and ${jobsPerRequestMax}.`));
    }
    const shared = open(leader, request, caller);
    const listed = 'error' in shared ? shared : await listDeadJobs(shared, request);
    return 'error' in listed ? notListed(listed) : { ...noError, ...listed };
  },
  audit: 'none',
});

/** A retry writes to no topic. It needs the same permissions as a reset of the group's offsets. */
export const retryDeadJobsApi = defineApi(shareMethods.retryDeadJobs, {
  cost: largeCost,
  rule: wholeRequest([need('read', 'group'), need('read', 'topic')], resourcesOf, errorFields),
  handle: async ({ shares: { leader } }, request, caller) => {
    const shared = open(leader, request, caller);
    const error = 'error' in shared ? shared : await retryDeadJobs(shared, request.offsets);
    return error === undefined ? noError : errorFields(error);
  },
  audit: ({ groupId: group, topic, partition, offsets }, { errorCode }) => [
    { group, topic, partition, jobs: offsets.length, errorCode },
  ],
});

function resourcesOf<Request extends shares.RetryDeadJobsRequest>({ groupId, topic }: Request): Resources {
  return { group: groupId, topic };
}

function open(leader: ShareLeader, request: shares.RetryDeadJobsRequest, caller: Caller): SharePartition | ShareError {
  const { groupId, offsets } = request;
  if (offsets.length > jobsPerRequestMax || !offsets.every(isCount)) {
    return invalidRequest(`A request can name up to ${jobsPerRequestMax} offsets, which must not be negative.`);
  }
  const found = invalidGroupId(groupId) ?? leader.findByName(request);
  if ('error' in found) return found;
  return whileLoading(leader.admit(caller, groupId, found)) ?? leader.open(groupId, found);
}

function notListed(error: ShareError): shares.ListDeadJobsResponse {
  return { ...errorFields(error), jobs: [], endOffset: -1 };
}

function errorFields({ error, message }: ShareError): WireError {
  return wireError(error, message);
}
