import type { Admin } from '@naru/client';
import type { Case, Cases } from './case.ts';
import { atLeast, must } from './lists.ts';
import { ofPartitions } from './topics.ts';

const ofIds = (call: (admin: Admin, ids: string[]) => PromiseLike<{ readonly length: number }>): Case => ({
  input: 'transactional ids',
  async setUp(site, size) {
    const create = (ids: string[]) => Promise.all(ids.map((id) => site.admin.forceTerminateTransaction(id)));
    const ids = await site.population('transaction', size, create);
    return { execute: () => atLeast(size, call(site.admin, ids)) };
  },
});

/** Each execution ends an open transaction. */
function ending(method: 'abortTransaction' | 'forceTerminateTransaction'): Case['setUp'] {
  return async (site, size) => {
    const { admin, client } = site;
    const { partitions } = await site.wide(size);
    const transactionalId = site.name('open');
    let end = async (): Promise<void> => {};
    let abort = end;
    const prepare = async (): Promise<void> => {
      await end();
      const producer = client.producer({ transactionalId });
      const transaction = await producer.transaction();
      end = async () => {
        // A producer that has been fenced cannot abort.
        await transaction.abort().catch(() => {});
        await producer.close({ timeoutMs: 0 });
      };
      await transaction.sendMany(partitions.map((one) => ({ ...one, value: 'open' })));
      const [found] = await admin.describeProducers(partitions.slice(0, 1));
      const open = found?.producers.find(({ transactionStart }) => transactionStart !== undefined);
      must(open, 'an open transaction');
      if (found && open) abort = () => admin.abortTransaction({ ...found, ...open });
    };
    const execute = () => (method === 'abortTransaction' ? abort() : admin.forceTerminateTransaction(transactionalId));
    return { prepare, execute, end: () => end() };
  };
}

export const transactionCases: Cases = {
  listTransactions: ofIds((admin) => admin.listTransactions()),
  describeTransactions: ofIds((admin, ids) => admin.describeTransactions(ids)),
  describeProducers: ofPartitions(async (admin, { partitions }) =>
    (await admin.describeProducers(partitions)).filter(({ producers }) => producers.length > 0),
  ),
  abortTransaction: { setUp: ending('abortTransaction') },
  forceTerminateTransaction: { input: 'partitions', setUp: ending('forceTerminateTransaction') },
};
