import { formatMs } from '@naru/runtime';
import { addressOf } from '../../metadata/endpoint.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { confirmedReports } from '../../metadata/slow-brokers.ts';
import type { SlowReport } from '../../metadata/slow-reports.ts';
import type { BrokerContext } from '../../start/broker-context.ts';
import { controllerSettings } from '../../start/controller.ts';
import { lastOf } from './condition-text.ts';
import { toleratedSlowness } from './tolerated-slowness.ts';

/** The controller reports the slow brokers of the cluster, because a silent broker cannot report itself. */
export function observeSlowBrokers({ config, health, metrics }: BrokerContext, publisher: MetadataPublisher): void {
  const isController = (): boolean => publisher.image.controllerId === config['broker.id'];
  const reports = (): readonly SlowReport[] => (isController() ? confirmedReports(publisher.image.brokers) : []);
  const hostOf = ({ brokerId }: SlowReport): string => {
    const broker = publisher.image.brokers.get(brokerId);
    return (broker && addressOf(broker, config.listening.interBroker))?.host ?? '';
  };
  const describe = (report: SlowReport): string => `broker ${report.brokerId} on ${hostOf(report)} ${causeOf(report)}`;
  const tolerated = lastOf((image: MetadataImage) => toleratedSlowness(image, controllerSettings(config), describe));
  health.conditions.inspect('slowness-tolerated', {
    trouble: () => (isController() ? tolerated(publisher.image) : undefined),
  });
  health.conditions.watch('broker-slow', {
    trouble: () => {
      const causes = reports().map(describe);
      if (causes.length === 0) return undefined;
      return `${causes.join('; ')}; partitions with enough other replicas continue without it, and it returns by itself`;
    },
  });
  metrics.table({
    labelNames: ['broker', 'host', 'operation', 'directory'],
    rows: reports,
    labelsOf: (report) => [String(report.brokerId), hostOf(report), report.operation, report.directory?.path ?? ''],
    columns: [
      {
        name: 'naru_slow_broker_seconds',
        kind: 'gauge',
        help: 'Duration of the syncs or responses of a broker that is much slower than the others, on the controller',
        read: ({ ms }) => ms / 1_000,
      },
    ],
  });
}

function causeOf({ operation, stage, ms, peersMs, directory, dropsLargePackets }: SlowReport): string {
  if (dropsLargePackets) return 'responds only to small packets, so check the MTU of its host and its network';
  const disk = directory === undefined ? 'its disk' : `the disk of ${directory.path}`;
  if (stage === 'silent') return operation === 'syncs' ? `does not complete a sync of ${disk}` : 'does not respond';
  const task = operation === 'syncs' ? `to sync ${disk}` : 'to respond (because of its processor or its network)';
  const figures = `${formatMs(ms)} ${task}, against ${formatMs(peersMs)} on the other brokers`;
  if (stage === 'recovering') return `is recovering after it needed ${figures}`;
  return `${stage === 'slow' ? 'needs' : 'has recently needed'} ${figures}`;
}
