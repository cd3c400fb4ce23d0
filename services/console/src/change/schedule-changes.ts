import type { ScheduledRecord } from '@naru/client';
import { HttpError } from '@naru/http';
import { checkedId, pageSize, ruleOf } from '../cluster/scheduled.ts';
import { counted, type Planner, patiently } from './plan.ts';
import { topicIn } from './topic-changes.ts';

const failedMax = 1_000;

export const changeScheduled =
  (call: 'cancelScheduled' | 'sendScheduled'): Planner =>
  async (input, request) => {
    const { name: topic } = topicIn(input.only('topic', 'id'), 'write', request);
    const id = checkedId(input.text('id'));
    const gone = new HttpError(
      404,
      `no record with the id '${id}' is waiting: it may have been delivered or cancelled`,
    );
    const [record] = await request.access.admin.listScheduled(topic, { id });
    if (record === undefined) throw gone;
    const [cancels, rule] = [call === 'cancelScheduled', ruleOf(record)];
    return {
      summary: cancels
        ? `Cancel the scheduled record '${id}' of ${topic}${rule ? ', with all its future occurrences' : ''}.`
        : `Send the scheduled record '${id}' to ${topic} now.${rule ? ' Its next occurrence does not move.' : ''}`,
      columns: ['Id', 'Partition', 'Due', 'Repeats'],
      rows: [[id, record.partition, new Date(record.dueAt).toISOString(), rule ?? 'no']],
      confirmation: cancels ? topic : undefined,
      // The cursor changes when the record is replaced, but also with each occurrence.
      basis: rule ?? record.cursor,
      // The timeline omits the id, because its readers may lack Read on the topic.
      note: { text: `${cancels ? 'cancelled' : 'sent'} a scheduled record of ${topic}`, topic },
      apply: async (admin) => {
        const [outcome] = await admin[call](topic, [id]).orThrow();
        if (!outcome?.wasWaiting) throw gone;
        return cancels ? 'The record was cancelled.' : 'The record is due now.';
      },
    };
  };

export const sendFailedScheduled: Planner = async (input, request) => {
  const { name: topic } = topicIn(input.only('topic'), 'write', request);
  const rows: [id: string, failure: string][] = [];
  let after: ScheduledRecord | undefined;
  // The failed records come first.
  for (let count = 0; count === 0 || (count < failedMax && after?.failure); count += pageSize) {
    const page = await request.access.admin.listScheduled(topic, { after, limit: pageSize });
    for (const record of page) if (record.failure && !ruleOf(record)) rows.push([record.id, record.failure]);
    after = page[pageSize - 1];
  }
  const ids = rows.map(([id]) => id);
  return {
    summary: `Send ${counted(ids.length, 'failed record')} to ${topic} now. Repeating records are not included.`,
    columns: ['Id', 'Failure'],
    rows,
    warnings: ids.length === failedMax ? ["More may remain. 'naru scheduled send --failed' sends any number."] : [],
    note: { text: `sent failed scheduled records of ${topic}`, topic },
    apply: async (admin) => {
      const outcomes = await admin.sendScheduled(topic, ids, patiently).settled();
      const sent = outcomes.filter(({ wasWaiting }) => wasWaiting).length;
      const error = outcomes.find((outcome) => outcome.error)?.error;
      // A partial success is a change, which the audit log must have.
      if (error !== undefined && sent === 0) throw error;
      return `Made ${sent} of ${counted(ids.length, 'record')} due now.${error ? ` Others failed: ${error.message}` : ''}`;
    },
  };
};

export const clearScheduledLosses: Planner = async (input, { user, access }) => {
  const topic = input.only('topic').text('topic');
  user.require('write', 'topic', topic);
  const found = (await access.admin.listScheduledTopics()).find((row) => row.topic === topic);
  return {
    summary: `Clear the losses of scheduled records of ${topic}. This ends their warning and alert, and changes no record.`,
    columns: ['Topic', 'Lost', 'Last cause'],
    rows: found?.lost ? [[topic, found.lost, found.lossCause ?? '']] : [],
    apply: async (admin) => {
      await admin.clearScheduledLosses(topic);
      return `The losses of ${topic} were cleared.`;
    },
  };
};
