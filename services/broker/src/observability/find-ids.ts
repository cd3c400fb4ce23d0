import { type access, RpcError } from '@naru/rpc';
import type { TurnScheduler } from '@naru/runtime';
import type { GroupCoordinator } from '../groups/coordinator/group-coordinator.ts';
import { listGroups } from '../groups/coordinator/group-descriptions.ts';
import { isOpen } from '../requests/transactions/list-transactions.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { Principal } from '../security/principal.ts';
import type { TransactionCoordinator } from '../transactions/coordinator/transaction-coordinator.ts';
import { Foremost } from './foremost.ts';

export interface IdSources {
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly scheduler: TurnScheduler;
}

/** Selects ids for a page of the console. A list of all ids of a cluster may not fit into the heap of one broker. */
export async function findIds(
  { groups, transactions, scheduler }: IdSources,
  authorizer: Authorizer,
  { kind, search, limit, pinsActive, pinnedIds, topic, principal, host }: access.FindIdsRequest,
): Promise<access.FindIdsResponse> {
  const isGroup = kind === 'group';
  if ((isGroup ? groups : transactions).isLoading) throw new RpcError('unavailable', 'a coordinator is loading');
  const user = { principal: principal as Principal, host, listener: 'console' };
  const named = new Set(pinnedIds);
  const pinned: access.FoundId[] = [];
  const others = new Foremost<access.FoundId>(limit, (a, b) => a.id < b.id);
  const hasTopic = (id: string): boolean => {
    const found = groups.shardFor(id);
    return found.ok && found.shard.committed.offsetsOf(id).has(topic);
  };
  const add = (found: access.FoundId, isActive: boolean): void => {
    const { id } = found;
    if (!id.toLowerCase().includes(search)) return;
    if (principal !== '' && !authorizer.allows(user, 'describe', isGroup ? 'group' : 'transactional-id', id)) return;
    if ((pinsActive && isActive) || named.has(id)) pinned.push(found);
    else if (topic === '' || hasTopic(id)) others.add(found);
  };
  if (isGroup) {
    await scheduler.each(listGroups(groups.shards), ({ groupId: id, state, type, protocolType }) =>
      add({ id, state, type, protocolType }, state !== 'Empty' || type === 'Share' || type === 'Streams'),
    );
  } else
    await transactions.each((id, { status }) => add({ id, state: '', type: '', protocolType: '' }, isOpen(status)));
  return { pinned, others: others.items, omittedCount: others.droppedCount };
}
