import { partitionSettings } from '../../controller/core/controller-settings.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { type Obstacle, obstacleOf, replicaSetOf, slowReplicas } from '../../metadata/set-aside.ts';
import { agreedReports, canCompare, confirmedReports, currentReports } from '../../metadata/slow-brokers.ts';
import { type Excuse, isFault, type SlowReport } from '../../metadata/slow-reports.ts';
import { shown } from './condition-text.ts';

type Defaults = Parameters<typeof partitionSettings>[2];

const reasons: Record<Excuse | Obstacle, string> = {
  load: 'the slowness has followed a load from another broker, until that load ends or the broker becomes twice as slow',
  burst: 'it has much more to write than the other brokers, until that ends or a sync hangs',
  work: 'its own work keeps it busy, until that ends or it gets much less processor time than the other brokers',
  'second-fault': 'another replica is slow or has failed too, until that one has recovered',
  restart: 'another broker is about to restart or is in maintenance mode, until that one is back in service',
  reassignment: 'a reassignment is adding this replica, until it is complete',
  copies: 'too few other replicas are in sync, until two and at least min.insync.replicas are, on different hosts',
};

/** Says for each slow broker that still delays writes why it is not set aside, and until when. */
export function toleratedSlowness(
  image: MetadataImage,
  defaults: Defaults,
  describe: (report: SlowReport) => string,
): string | undefined {
  const texts = agreedReports(image.brokers).flatMap((report) =>
    isFault(report) ? [] : `${describe(report)}, but is not set aside, because ${reasons[report.stage as Excuse]}`,
  );
  for (const report of canCompare(image.brokers) ? [] : currentReports(image.brokers))
    if (report.stage === 'slow')
      texts.push(`${describe(report)}, but is not set aside, until three brokers are registered`);
  for (const report of confirmedReports(image.brokers)) {
    if (report.stage === 'recovering') continue;
    for (const [obstacle, names] of partitionsThatNeed(report, image, defaults))
      texts.push(`${describe(report)}, but stays in the ISR of ${shown(names)}, because ${reasons[obstacle]}`);
  }
  return texts.join('; ') || undefined;
}

function partitionsThatNeed(report: SlowReport, image: MetadataImage, defaults: Defaults): Map<Obstacle, string[]> {
  const names = new Map<Obstacle, string[]>();
  for (const topic of image.topics.values()) {
    const { minInsyncReplicas } = partitionSettings(topic, image, defaults);
    for (const [index, partition] of topic.partitions.entries()) {
      const set = replicaSetOf(topic.id, index, partition, minInsyncReplicas);
      const isMember = set.isr.some(({ brokerId }) => brokerId === report.brokerId);
      const obstacle = isMember && slowReplicas(image, set).includes(report) && obstacleOf(image, set, report);
      if (obstacle) (names.get(obstacle) ?? names.set(obstacle, []).get(obstacle))?.push(`${topic.name}-${index}`);
    }
  }
  return names;
}
