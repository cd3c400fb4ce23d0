import { peerMethods } from '@naru/rpc';
import { workersOf } from '@naru/runtime';
import { interBrokerEntry } from '../requests/authorization/inter-broker-acl.ts';
import { largeCost, smallCost } from '../requests/limits/request-costs.ts';
import type { UnaryEntry } from '../requests/unary-entry.ts';
import type { Authorizer } from '../security/authorizer.ts';
import { CoordinatorLinks } from '../shares/coordinator-links.ts';
import { ShareLeader } from '../shares/share-leader.ts';
import type { BrokerContext } from './broker-context.ts';
import { deadLetterWriter } from './dead-letters.ts';
import type { TransactionParts } from './transactions.ts';

/** Creates the partition leader's side of share groups. */
export function leadShares(context: BrokerContext, parts: Omit<TransactionParts, 'producerIds'>): ShareLeader {
  const { config, runtime, logger } = context;
  const { replicas, peers, deadlines, turnEnd } = parts.replication;
  const { publisher } = parts.cluster;
  const { settings, shareProgress } = parts.groups.coordinator;
  const shares = new ShareLeader({
    clock: runtime.clock.steady,
    timers: runtime.timers,
    turnEnd,
    deadlines,
    addedWaitMs: () => context.late.slowHosts?.addedWaitMs ?? 0,
    logger,
    publisher,
    replicas,
    memory: context.memory,
    isLoading: () => [...parts.groups.coordinator.allShards].some(({ isLoading }) => isLoading),
    settingsOf: settings.share,
    links: new CoordinatorLinks({ brokerId: config['broker.id'], publisher, peers, local: shareProgress }),
    letters: deadLetterWriter(context, parts, (groupId) => {
      const { deadLetterTopic = '', copiesDeadRecords } = settings.share(groupId);
      return { deadLetterTopic, copiesRecord: copiesDeadRecords };
    }),
    workers: workersOf(runtime),
    decodedBytesMax: config['batch.max.decoded.bytes'],
    sessionsMax: config['group.share.max.share.sessions'],
    responseBytesMax: config['fetch.max.bytes'],
  });
  context.late.shares = shares;
  context.parts.started('share partitions', () => shares.close());
  return shares;
}

/** The requests of other brokers to the leader of share partitions or dead letters. */
export function shareLeaderTable(shares: ShareLeader, authorizer: Authorizer): readonly UnaryEntry[] {
  return [
    interBrokerEntry(authorizer, peerMethods.describeSharePartitions, smallCost, (request) => shares.describe(request)),
    interBrokerEntry(authorizer, peerMethods.appendDeadLetters, largeCost, shares.options.letters.append),
  ];
}
