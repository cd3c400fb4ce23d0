import { type blockedKeys, shareMethods } from '@naru/rpc';
import { type Coverage, KeyRanking } from '../../shares/blocked-keys.ts';
import { invalidRequest, type ShareError } from '../../shares/core/share-rules.ts';
import type { SharePartition } from '../../shares/share-partition.ts';
import { eachItem, inGroup } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { noError, wireError } from '../groups/group-dependencies.ts';
import { largeCost } from '../limits/request-costs.ts';
import { invalidGroupId } from './share-sessions.ts';

const keysPerRequestMax = 100;
const notLoaded: Coverage = { unreadOffsets: -1, isAtLimit: false, waitingJobs: 0 };

/** It opens no share partition, because the keys are only read for a member that wants jobs. */
export const listBlockedKeysApi = defineApi(shareMethods.listBlockedKeys, {
  cost: largeCost,
  rule: inGroup(
    need('describe', 'group'),
    refused,
    eachItem([need('describe', 'topic')], {
      of: ['partitions', 'partitions'],
      resources: ({ topic }) => ({ topic }),
      refused: (_, refusal) => failed(refusal),
      rest: { ...noError, keys: [] },
    }),
  ),
  handle: async ({ shares: { leader }, scheduler }, { groupId, partitions, maxKeys }) => {
    const invalid = invalidGroupId(groupId);
    if (invalid !== undefined) return refused(invalid);
    if (maxKeys < 1 || maxKeys > keysPerRequestMax)
      return refused(invalidRequest(`The number of keys must be between 1 and ${keysPerRequestMax}.`));
    const { keyConcurrency } = leader.options.settingsOf(groupId);
    const idle = { ...notLoaded, isOrdered: keyConcurrency === undefined ? undefined : keyConcurrency > 0 };
    const ranking = new KeyRanking(maxKeys);
    // A partition that is named twice is only ranked once.
    const ranked = new Map<SharePartition, Coverage>();
    const results = await scheduler.collect(partitions, (place): blockedKeys.KeyCoverage => {
      const found = leader.findByName(place);
      if ('error' in found) return failed(found);
      const shared = leader.get(groupId, found);
      if (shared?.state === undefined) return { ...noError, ...idle };
      const coverage = ranked.get(shared) ?? ranking.add(shared, shared.state);
      ranked.set(shared, coverage);
      return { ...noError, ...coverage };
    });
    return { ...noError, partitions: results, keys: ranking.keys };
  },
  audit: 'none',
});

function refused({ error, message }: ShareError): blockedKeys.ListBlockedKeysResponse {
  return { ...wireError(error, message), partitions: [], keys: [] };
}

function failed({ error, message }: ShareError): blockedKeys.KeyCoverage {
  return { ...wireError(error, message), ...notLoaded };
}
