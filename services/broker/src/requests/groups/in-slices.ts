import type { Awaitable } from '../authorization/acl-rule.ts';
import type { GroupDependencies } from './group-dependencies.ts';

const groupsPerSlice = 50;

/**
 * Handles the groups of a request in slices, each in a turn of its own. A slice begins when the previous one has ended,
 * because slices that wait for the same event would otherwise continue in one turn.
 */
export async function inSlices<Group, Result>(
  { coordinator }: GroupDependencies,
  groups: readonly Group[],
  handle: (slice: Group[]) => Awaitable<readonly Result[]>,
): Promise<Result[]> {
  const results: Result[] = [];
  for (let from = 0; from < groups.length; from += groupsPerSlice) {
    if (from > 0) await coordinator.longWork.next();
    results.push(...(await handle(groups.slice(from, from + groupsPerSlice))));
  }
  return results;
}

/** Like `Promise.all` over `groups.map`, in slices. */
export function mapGroups<Group, Result>(
  deps: GroupDependencies,
  groups: readonly Group[],
  handle: (group: Group) => Awaitable<Result>,
): Promise<Result[]> {
  return inSlices(deps, groups, (slice) => Promise.all(slice.map(handle)));
}
