import type { UnaryMethod } from '@naru/rpc';
import { aclCalls } from './acls.ts';
import { classicGroupCalls } from './classic-groups.ts';
import { configCalls } from './configs.ts';
import { consumerGroupCalls } from './consumer-groups.ts';
import { groupAdminCalls } from './group-admin.ts';
import { groupOffsetCalls } from './group-offsets.ts';
import { lookupCalls } from './lookups.ts';
import { replicaCalls } from './replicas.ts';
import { shareGroupAdminCalls } from './share-group-admin.ts';
import { shareHeartbeatCalls } from './share-heartbeat.ts';
import { streamsGroupCalls } from './streams-groups.ts';
import { topicCalls } from './topics.ts';
import { transactionCalls } from './transactions.ts';
import type { Translation } from './translation.ts';
import { userCalls } from './users.ts';

const all = [
  lookupCalls,
  topicCalls,
  configCalls,
  classicGroupCalls,
  consumerGroupCalls,
  streamsGroupCalls,
  groupOffsetCalls,
  groupAdminCalls,
  shareGroupAdminCalls,
  transactionCalls,
  aclCalls,
  userCalls,
  replicaCalls,
  shareHeartbeatCalls,
];
const byPath = new Map(all.flat().map((translation) => [translation.path, translation]));

export function translationOf<Request, Response>(
  method: UnaryMethod<Request, Response>,
): Translation<Request, Response> | undefined {
  return byPath.get(method.path) as Translation<Request, Response> | undefined;
}
