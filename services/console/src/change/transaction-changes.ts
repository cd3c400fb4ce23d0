import { HttpError } from '@naru/http';
import type { HangingTransactions } from '../cluster/transactions.ts';
import type { Planner } from './plan.ts';
import { topicIn } from './topic-changes.ts';

const discarded = 'Consumers with read_committed will never receive the records of this transaction.';

export const abortTransaction: Planner = async (input, { user, view, access }) => {
  const id = input.only('transactionalId').text('transactionalId');
  user.require('write', 'transactional-id', id);
  const [found] = await access.admin.describeTransactions([id]).orThrow();
  if (found?.state !== 'Ongoing') throw new HttpError(409, `${id} has no open transaction`);
  const { producerId, producerEpoch, startedAt } = found;
  const topics = new Set(found.partitions.map(({ topic }) => topic).filter((topic) => view.cluster.topics.has(topic)));
  return {
    summary: `Abort the open transaction of ${id}.`,
    columns: ['Producer id', 'Started', 'Topics'],
    rows: [[String(producerId), startedAt?.toISOString() ?? '', [...topics].join(', ')]],
    warnings: [discarded, 'If the producer is still running, it is fenced and must be restarted.'],
    confirmation: id,
    basis: [producerId, producerEpoch, startedAt],
    apply: async (admin) => {
      await admin.forceTerminateTransaction(id);
      return `The transaction of ${id} was aborted.`;
    },
  };
};

export function abortHangingTransaction(hanging: HangingTransactions): Planner {
  return async (input, request) => {
    if (!request.user.may('cluster-action', 'cluster')) request.user.require('alter', 'cluster');
    const { name: topic, id, partitions } = topicIn(input.only('topic', 'partition', 'startOffset'), 'read', request);
    const partition = input.count('partition', partitions.length - 1);
    const offset = input.count('startOffset', Number.MAX_SAFE_INTEGER);
    const place = `offset ${offset} of ${topic}-${partition}`;
    const found = (await hanging.find(request, [{ topic, partition }])).find(({ start }) => Number(start) === offset);
    if (found === undefined) {
      throw new HttpError(409, `no transaction hangs at ${place}; abort a running transaction by its transactional id`);
    }
    if (found.fate.kind === 'committed' || found.fate.kind === 'probably-committed') {
      const fix = `kafka-transactions.sh commit --topic ${topic} --partition ${partition} --start-offset ${offset}`;
      const was = found.fate.kind === 'committed' ? 'was' : 'was probably';
      throw new HttpError(409, `the transaction at ${place} ${was} committed, and has lost its marker; run ${fix}`);
    }
    const { producerId, producerEpoch, coordinatorEpoch, lastActiveAt } = found.producer;
    return {
      summary: `Abort the hanging transaction at ${place}.`,
      columns: ['Producer id', 'Epoch', 'Last write'],
      rows: [[String(producerId), producerEpoch, lastActiveAt.toISOString()]],
      warnings: [discarded],
      confirmation: topic,
      basis: [id, producerId, producerEpoch],
      apply: async (admin) => {
        await admin.abortTransaction({ topic, partition, producerId, producerEpoch, coordinatorEpoch });
        return `The transaction at ${place} was aborted.`;
      },
    };
  };
}
