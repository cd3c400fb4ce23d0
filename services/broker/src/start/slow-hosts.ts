import type { Rpc, replication } from '@naru/rpc';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { BrokerImage } from '../metadata/metadata-image.ts';
import type { SlowReport } from '../metadata/slow-reports.ts';
import { observeSlowBrokers } from '../observability/conditions/slow-brokers.ts';
import { Recall } from '../operations/recall.ts';
import { padding } from '../replication/large-probe.ts';
import { defaultSilenceMsMax, SlowHostMonitor } from '../replication/slow-hosts/slow-host-monitor.ts';
import type { BrokerContext } from './broker-context.ts';
import type { Cluster } from './cluster.ts';
import { replicasIn, reportImpairments } from './impairments.ts';
import type { Replication } from './replication.ts';

export type ProbeHandler = (request: replication.ProbeRequest) => replication.ProbeResponse;

/** Every report makes the controller check all partitions, so new figures alone are published rarely. */
const figuresIntervalMs = 30_000;

/** Reports failed, slow and silent disks and brokers in this broker's registration. Returns the handler of probes. */
export function watchSlowHosts(
  context: BrokerContext,
  cluster: Cluster,
  replication: Replication,
  rpc: Rpc,
): ProbeHandler {
  const { runtime, config, load, logger, parts, late, disks } = context;
  const { replicas, logs } = replication;
  const impairments = reportImpairments(context, cluster, replication, rpc);
  const { membership, publisher } = cluster;
  observeSlowBrokers(context, publisher);
  late.recall = new Recall({ brokerId: config['broker.id'], publisher, membership, timers: runtime.timers, logger });
  parts.started('recall', () => late.recall?.close());
  if (!config['fast.failover.enable']) return () => ({ isBusy: false, bytesPerSecond: 0 });
  const nobody = new Map<number, BrokerImage>();
  const monitor = new SlowHostMonitor({
    ...toleratedStalls(config),
    brokerId: config['broker.id'],
    clock: runtime.clock,
    timers: runtime.timers,
    interBrokerListener: config.listening.interBroker,
    brokers: () => (membership.self === undefined ? nobody : publisher.image.brokers),
    rpc,
    disks: disks.all,
    isResponseOverdue: () => impairments.isFetchOverdue || !membership.isConnected,
    replicasIn: disks.all.length === 1 ? undefined : (path) => replicasIn(logs, path),
    appendedBytes: () => replicas.traffic.all.bytesIn.value + replicas.traffic.replicationBytesIn.value,
    sentBytes: () => replicas.traffic.all.bytesOut.value + replicas.traffic.replicationBytesOut.value,
    processor: load?.processor,
    publish: changePublisher(context, cluster),
  });
  late.slowHosts = monitor;
  parts.started('slow host monitor', () => monitor.close());
  return (request) => ({ ...monitor.respond(request), padding: request.padding && padding });
}

/** An operator who has set one of the timeouts has chosen how long a stall is tolerated. */
function toleratedStalls(config: BrokerConfig): { silenceMsMax: number; stallMsMax: number } {
  const given = config.givenSettings;
  const hasSessionTimeout = given.has('session.timeout.ms') || given.has('broker.session.timeout.ms');
  const stallMsMax = given.has('replica.handover.timeout.ms')
    ? config['replica.handover.timeout.ms']
    : defaultSilenceMsMax;
  return { stallMsMax, silenceMsMax: Math.max(stallMsMax, hasSessionTimeout ? config['session.timeout.ms'] : 0) };
}

function changePublisher(
  { runtime: { clock }, logger }: BrokerContext,
  { membership }: Cluster,
): (reports: readonly SlowReport[]) => void {
  let published: readonly SlowReport[] = [];
  let publishedAtMs = 0;
  const isPublished = (report: SlowReport, index: number): boolean => {
    const before = published[index] as SlowReport;
    const hasOtherFigure = Math.abs(Math.log2(report.ms / before.ms)) > 1;
    if (hasOtherFigure && clock.monotonicMs() - publishedAtMs >= figuresIntervalMs) return false;
    return subjectOf(report) === subjectOf(before);
  };
  return (reports) => {
    if (reports.length === published.length && reports.every(isPublished)) return;
    published = reports;
    publishedAtMs = clock.monotonicMs();
    const slow = reports.map(({ directory, ...report }) => ({ ...report, directory: directory?.path }));
    logger.info({ slow }, 'the brokers that this broker finds slow have changed');
    membership.reportSlow(reports).catch((error: unknown) => {
      logger.warn({ err: error }, 'could not report the slow brokers');
    });
  };
}

function subjectOf({ brokerEpoch, operation, stage, directory }: SlowReport): string {
  return [brokerEpoch, operation, stage, directory?.path, ...(directory?.replicas ?? [])].join();
}
