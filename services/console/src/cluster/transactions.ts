import type { TopicPartition } from '@naru/client';
import { type OpenTransaction, openTransactions, type TransactionFate, transactionFates } from '@naru/client/internal';
import { HttpError } from '@naru/http';
import type { ApiRequest } from '../api-route.ts';
import type { HangingTransaction, TransactionPage } from '../api-types.ts';
import type { BrokerView } from '../broker-view.ts';
import type { ClientPool } from '../client-pool.ts';
import { findTransactionalIds, isOpen } from './find-ids.ts';
import { countHealth } from './partition-health.ts';

export async function transactionPage(request: ApiRequest): Promise<TransactionPage> {
  const { view, access, query } = request;
  const search = query.text('search').trim().toLowerCase();
  const from = query.count('from', { default: 0, max: Number.MAX_SAFE_INTEGER });
  const limit = query.count('limit', { default: 50, min: 1, max: 200 });
  const { items, omittedCount } = await findTransactionalIds(request, search, from + limit);
  const ids = items.slice(from, from + limit);
  // An id with an error has expired since it was listed.
  const described = (await access.admin.describeTransactions(ids).settled()).filter(({ error }) => error === undefined);
  const transactions = described.map((one) => ({
    id: one.transactionalId,
    state: one.state,
    coordinator: one.coordinator,
    producerId: one.producerId,
    producerEpoch: one.producerEpoch,
    timeoutMs: one.timeoutMs,
    startedMs: isOpen(one) ? (one.startedAt?.getTime() ?? null) : null,
    partitions: one.partitions.filter(({ topic }) => view.cluster.topics.has(topic)),
  }));
  return { total: items.length + omittedCount, transactions };
}

/** Finds the open transactions that no coordinator will end. */
export class HangingTransactions {
  readonly #broker: BrokerView;
  readonly #clients: ClientPool;

  constructor(broker: BrokerView, clients: ClientPool) {
    this.#broker = broker;
    this.#clients = clients;
  }

  async list(request: ApiRequest): Promise<HangingTransaction[]> {
    const readable = [...request.view.cluster.topics.values()].filter(({ name }) =>
      request.user.may('read', 'topic', name),
    );
    const led = readable.flatMap(({ name: topic, partitions }) =>
      partitions.flatMap(({ state }, partition) => ((state?.leader ?? -1) < 0 ? [] : [{ topic, partition }])),
    );
    return (await this.find(request, led)).map(
      ({ topic, partition, start, producer: { producerId, lastActiveAt } }) => {
        return { topic, partition, producerId, startOffset: Number(start), lastActiveMs: lastActiveAt.getTime() };
      },
    );
  }

  async find(
    { access }: ApiRequest,
    partitions: readonly TopicPartition[],
  ): Promise<readonly (OpenTransaction & { readonly fate: TransactionFate })[]> {
    // Producers are described with a request for each partition, so only partitions with unstable records are queried.
    const queries = partitions.map((partition) => ({ ...partition, spec: 'latest' as const }));
    const ends = await access.admin.listOffsets(queries);
    const stable = await access.admin.listOffsets(queries, { isolationLevel: 'read_committed' });
    const blocked = partitions.filter((_, i) => (stable[i]?.offset ?? 0n) < (ends[i]?.offset ?? 0n));
    const describe = async () => openTransactions(await access.admin.describeProducers(blocked).settled());
    const open = blocked.length === 0 ? [] : await describe();
    if (open.length === 0) return [];
    const states = this.#broker.cluster.topics.get('__transaction_state');
    if (states !== undefined && countHealth(this.#broker, states).offline > 0) {
      throw new HttpError(503, 'a transaction coordinator is offline, so hanging transactions cannot be identified');
    }
    // With the user's permissions, a transaction whose id the user may not describe would appear to hang, and aborting
    // it in one partition would break its atomicity. The broker's permissions only remove entries from the result.
    const fateOf = await this.#clients.use(undefined, ({ admin }) => transactionFates(admin, open));
    const keyOf = ({ topic, partition, start }: OpenTransaction): string => `${topic}/${partition}/${start}`;
    const unknown = new Set(open.filter((one) => fateOf(one).kind !== 'running').map(keyOf));
    // A transaction that ended between the two requests is unknown to its coordinator as well.
    const hanging = unknown.size === 0 ? [] : (await describe()).filter((one) => unknown.has(keyOf(one)));
    return hanging.map((one) => ({ ...one, fate: fateOf(one) }));
  }
}
