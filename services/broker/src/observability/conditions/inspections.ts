import { lasting, recentIncrease, slowSyncs } from '@naru/observability';
import { longWorkOf } from '@naru/runtime';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { BrokerContext } from '../../start/broker-context.ts';
import type { Activity } from '../../start/history.ts';
import { reportLosses } from '../group-losses.ts';
import type { MeasuredParts } from '../metrics/index.ts';
import { lastOf } from './condition-text.ts';
import { type Copy, CopyTrends } from './copy-trends.ts';
import { DiskGrowth, type DiskUse } from './disk-growth.ts';
import { inspectLag } from './group-lag.ts';
import { missingListeners, sharedAddresses } from './listeners.ts';
import { blockedMoves, crowdedRacks, offlineBrokers, underReplicated } from './placement.ts';
import { inspectShares } from './share-conditions.ts';

/** The threshold of the alert NaruBrokerBusy. */
const idleShareMin = 0.1;
const overloadMs = 60_000;

/** Adds the conditions that are evaluated on request. The metrics must be registered first. */
export function inspectBroker(context: BrokerContext, parts: MeasuredParts & { readonly activity: Activity }): void {
  const { conditions } = context.health;
  const { cluster, control, disk, groups, activity } = parts;
  const ofCluster = [
    ['broker-offline', offlineBrokers],
    ['under-replicated', underReplicated],
    ['racks-not-spread', crowdedRacks],
    ['reassignment-blocked', blockedMoves],
  ] as const;
  for (const [name, find] of ofCluster) {
    const cached = lastOf(find);
    conditions.inspect(name, { trouble: () => control.controller.term && cached(cluster.publisher.image) });
  }
  conditions.inspect('coordinator-silent', activity.coordinators);
  const lag = inspectLag(groups.coordinator, activity.history, cluster.publisher, longWorkOf(context.runtime));
  conditions.inspect('consumers-lagging', lag);
  reportLosses(context, groups.coordinator);
  conditions.inspect('disk-slow', slowSyncs(disk.syncMs, context.runtime.clock));
  inspectListeners(context, parts);
  inspectSpace(context, parts);
  inspectMetrics(context, parts);
  inspectCopies(context, parts);
  inspectShares(context, parts.shares);
}

function inspectListeners({ health: { conditions }, config }: BrokerContext, { cluster }: MeasuredParts): void {
  const shared = lastOf((image: MetadataImage) => sharedAddresses(image, config['broker.id']));
  conditions.watch('address-shared', { trouble: () => shared(cluster.publisher.image) });
  // This one is not logged, because it is normal during a rolling restart that adds or removes a listener.
  conditions.inspect('listener-missing', {
    trouble: () => missingListeners(cluster.publisher.image, config['broker.id']),
  });
}

function inspectSpace(
  { health: { conditions }, runtime: { clock } }: BrokerContext,
  { disk, logs }: MeasuredParts,
): void {
  const growth = new DiskGrowth();
  const uses = (): DiskUse[] =>
    disk.online.map(({ directory, freeBytes, totalBytes }) => ({
      directory,
      freeBytes,
      totalBytes,
      logs: () => logs.directories.at(directory)?.logs ?? [],
    }));
  growth.sample(uses(), clock.monotonicMs());
  conditions.inspect('disk-filling', {
    sample: () => growth.sample(uses(), clock.monotonicMs()),
    trouble: () => growth.trouble(uses(), clock.monotonicMs()),
  });
}

function inspectMetrics(
  { health: { conditions }, metrics, load, runtime: { clock } }: BrokerContext,
  { logs, front }: MeasuredParts,
): void {
  const unclean = metrics.reader('kafka.controller:type=ControllerStats,name=UncleanLeaderElectionsPerSec');
  conditions.inspect('unclean-election', recentIncrease(unclean, clock, 'an unclean election may have lost records'));
  const late = metrics.reader('kafka.server:type=ReplicaManager,name=PartitionsWithLateTransactionsCount');
  conditions.inspect('transactions-hanging', {
    trouble: () => (late() > 0 ? 'a transaction has been open for longer than transaction.max.timeout.ms' : undefined),
  });
  conditions.inspect('compaction-failed', {
    trouble: () => (logs.cleanerCounts?.uncleanable ? 'the compaction of a log has failed' : undefined),
  });
  const isBusy = (): boolean => (load?.idleShare() ?? 1) < idleShareMin;
  conditions.inspect(
    'broker-busy',
    lasting(isBusy, overloadMs, clock, 'this broker is idle for less than 10 % of the time'),
  );
  const isFull = (): boolean => front.budget.waitingCount > 0;
  conditions.inspect('requests-waiting', lasting(isFull, overloadMs, clock, 'requests are waiting for memory'));
}

/** Only a leader knows both the end of its log and the position of a new replica. */
function inspectCopies(
  { health: { conditions }, runtime: { clock } }: BrokerContext,
  { cluster: { publisher }, replication: { replicas }, logs }: MeasuredParts,
): void {
  const additions = lastOf(({ topics, brokers, rebalance }: MetadataImage) =>
    replicas.hosted.flatMap((hosted) => {
      const { topic, topicId, partition } = hosted.identity;
      const { adding, state } = topics.get(topic)?.partitions[partition] ?? {};
      if (!adding?.length) return [];
      const isThrottled = Boolean(rebalance?.throttle && rebalance.moves.get(topicId)?.has(partition));
      const copying = adding.filter((id) => brokers.has(id) && !state?.isr.some(({ brokerId }) => brokerId === id));
      return copying.map((id) => ({ hosted, id, isThrottled }));
    }),
  );
  const toBrokers = (wantsThrottled: boolean): Copy[] =>
    additions(publisher.image).flatMap(({ hosted: { partition }, id, isThrottled }) => {
      if (!partition?.isLeader || isThrottled !== wantsThrottled) return [];
      const { topic, index, state, log } = partition;
      const copied = state.leader?.progressOf(id)?.replicatedOffset ?? 0;
      return { partition: `${topic}-${index}`, receiver: `broker ${id}`, copied, total: log.logEndOffset };
    });
  const toDirectories = (): Copy[] =>
    logs.mover.moves.map(({ log, copy }) => {
      const partition = `${log.topic}-${log.partition}`;
      return { partition, receiver: 'another data directory', copied: copy.sizeBytes, total: log.sizeBytes };
    });
  const [throttled, others] = [new CopyTrends(), new CopyTrends()];
  conditions.inspect('throttle-too-low', {
    sample: () => throttled.sample(toBrokers(true), clock.monotonicMs()),
    trouble: () =>
      throttled
        .trouble(clock.monotonicMs())
        ?.concat('; if the throttle is below the write rate, raise it with naru rebalance --throttle'),
  });
  conditions.inspect('move-behind', {
    sample: () => others.sample([...toBrokers(false), ...toDirectories()], clock.monotonicMs()),
    trouble: () => others.trouble(clock.monotonicMs()),
  });
}
