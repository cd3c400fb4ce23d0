import type { GroupListing } from '@naru/client';
import type { ApiRequest } from '../api-route.ts';
import type { BrokerView, FoundId, IdSearch } from '../broker-view.ts';

/** For a page beyond this position, selecting the first ids costs more than listing all. */
const limitMax = 10_000;

interface Found<Item> {
  readonly items: readonly Item[];
  /** The number of further matches. */
  readonly omittedCount: number;
}

/** Returns the groups that the user may describe, by id. It may return more than the limit, and ignore the topic. */
export async function findGroups(
  { view, user, access }: ApiRequest,
  wanted: Omit<IdSearch, 'kind'>,
): Promise<Found<GroupListing>> {
  const found = await find(view, { ...wanted, kind: 'group' });
  if (found !== undefined) return { ...found, items: [...found.items].sort(byId).map(listingOf) };
  // With Describe on the cluster, brokers also list the groups that the user may not describe.
  const items = (await access.admin.listGroups()).filter(
    ({ groupId }) => groupId.toLowerCase().includes(wanted.search ?? '') && user.may('describe', 'group', groupId),
  );
  return { items, omittedCount: 0 };
}

/** The ids with an open transaction come first. */
export async function findTransactionalIds(
  { view, access }: ApiRequest,
  search: string,
  limit: number,
): Promise<Found<string>> {
  const found = await find(view, { kind: 'transactional-id', search, limit, pinsActive: true });
  if (found !== undefined) return { ...found, items: found.items.map(({ id }) => id) };
  const listed = (await access.admin.listTransactions()).sort((a, b) => Number(isOpen(b)) - Number(isOpen(a)));
  const items = listed.map(({ transactionalId }) => transactionalId).filter((id) => id.toLowerCase().includes(search));
  return { items, omittedCount: 0 };
}

export function isOpen({ state }: { readonly state: string }): boolean {
  return state === 'Ongoing' || state.startsWith('Prepare');
}

async function find(view: BrokerView, search: IdSearch): Promise<Found<FoundId> | undefined> {
  if (search.limit > limitMax) return undefined;
  const responses = await view.findIds(search);
  const others = responses.flatMap((each) => each.others).sort(byId);
  const omittedCount = responses.reduce((sum, each) => sum + each.omittedCount, others.splice(search.limit).length);
  return { items: [...responses.flatMap((each) => each.pinned).sort(byId), ...others], omittedCount };
}

function byId(a: FoundId, b: FoundId): number {
  return a.id < b.id ? -1 : 1;
}

/** As in the SDK, a streams group that is not ready counts as assigning. */
function listingOf({ id: groupId, state, ...rest }: FoundId): GroupListing {
  return { ...rest, groupId, state: state === 'NotReady' ? 'Assigning' : state } as GroupListing;
}
