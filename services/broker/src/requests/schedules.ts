import { scheduleMethods, type schedules } from '@naru/rpc';
import { refuse } from '../controller/core/refusal.ts';
import { cursorPattern } from '../schedules/listing.ts';
import type { ScheduleRefusal } from '../schedules/schedule-coordinator.ts';
import { mapAwaitable, wholeRequest } from './authorization/acl-rule.ts';
import { need } from './authorization/required-acls.ts';
import { defineApi } from './define-api.ts';
import { noError, type WireError, wireError } from './groups/group-dependencies.ts';
import { largeCost, smallCost } from './limits/request-costs.ts';
import { ofSchedules } from './response-source.ts';

const limits = { changes: 1_000, sends: 16, senderLength: 64, listed: 1_000 };
const describeTopic = [need('describe', 'topic')];

export const alterSchedulesApi = defineApi(scheduleMethods.alterSchedules, {
  cost: largeCost,
  source: ofSchedules,
  rule: wholeRequest([need('write', 'topic')], ({ topic }) => ({ topic }), notAltered),
  handle: async ({ schedules }, request, caller) => {
    const problem = problemOf(request);
    const results = problem ? refuse('INVALID_REQUEST', problem) : await schedules.alter(request, caller);
    return 'error' in results ? notAltered(results) : { ...noError, results };
  },
  audit: 'none',
});

export const listSchedulesApi = defineApi(scheduleMethods.listSchedules, {
  cost: largeCost,
  source: ofSchedules,
  rule: wholeRequest([need('read', 'topic')], ({ topic }) => ({ topic }), notListed),
  handle: async ({ schedules }, request, caller) => {
    if (request.maxRecords < 1 || request.maxRecords > limits.listed || !cursorPattern.test(request.after)) {
      const message = `A page has 1 to ${limits.listed} records, and can begin after the cursor of a listed record.`;
      return notListed(refuse('INVALID_REQUEST', message));
    }
    const page = await schedules.list(request, caller);
    return 'error' in page ? notListed(page) : { ...noError, ...page };
  },
  audit: 'none',
});

export const describeSchedulesApi = defineApi(scheduleMethods.describeSchedules, {
  cost: largeCost,
  rule: {
    needs: describeTopic,
    apply: (access, request, handle) =>
      mapAwaitable(handle(request), (response) => ({
        ...response,
        topics: response.topics.filter(({ topic }) => access.meets(describeTopic, { topic })),
      })),
  },
  handle: ({ schedules }) => ({
    ...noError,
    topics: schedules.describe(),
    shards: schedules.shards.active.map(({ partition }) => partition.index),
    shardsCount: schedules.shardsCount,
  }),
  audit: 'none',
});

export const clearScheduleLossesApi = defineApi(scheduleMethods.clearScheduleLosses, {
  cost: smallCost,
  source: ofSchedules,
  rule: wholeRequest([need('write', 'topic')], ({ topic }) => ({ topic }), fieldsOf),
  handle: async ({ schedules }, { topic }, caller) => {
    const refusal = await schedules.clearLosses(topic, caller);
    return refusal === undefined ? noError : fieldsOf(refusal);
  },
  audit: ({ topic }, { errorCode }) => [{ topic, errorCode }],
});

function problemOf({ sender, changes }: schedules.AlterSchedulesRequest): string | undefined {
  if (sender === '' || sender.length > limits.senderLength) {
    return `The sender must have 1 to ${limits.senderLength} characters.`;
  }
  const sends = changes.filter(({ sendNow }) => sendNow);
  if (changes.length > limits.changes || sends.length > limits.sends) {
    return `A request can have ${limits.changes} changes, of which ${limits.sends} can send a record.`;
  }
  const isAmbiguous =
    new Set(changes.map(({ id }) => id)).size < changes.length || sends.some(({ schedule }) => schedule);
  return isAmbiguous ? 'A request can make only one change for each id.' : undefined;
}

function fieldsOf({
  error,
  message,
  coordinatorId,
}: ScheduleRefusal): WireError & { coordinatorId?: number | undefined } {
  return { ...wireError(error, message || undefined), coordinatorId };
}

function notAltered(refusal: ScheduleRefusal): schedules.AlterSchedulesResponse {
  return { ...fieldsOf(refusal), results: [] };
}

function notListed(refusal: ScheduleRefusal): schedules.ListSchedulesResponse {
  return { ...fieldsOf(refusal), records: [], next: '' };
}
