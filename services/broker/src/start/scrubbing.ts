import type { Metrics } from '@naru/observability';
import type { LogManager } from '../log/log-manager.ts';
import { Scrubber } from '../log/scrub/scrubber.ts';
import { otherCopiesCount } from '../metadata/log-status.ts';
import { emptyImage, topicById } from '../metadata/metadata-image.ts';
import { canSpare } from '../replication/core/replica-lifecycle.ts';
import type { BrokerContext } from './broker-context.ts';

/** Starts the background verification of the logs, with its condition and metrics. */
export function startScrubber(context: BrokerContext, logs: LogManager): Scrubber {
  const { runtime, logger, config, dynamic, health, metrics, late } = context;
  const scrubber = new Scrubber({
    runtime,
    logger,
    directory: logs.directories.online[0]?.path ?? config.nodeDirectory,
    logs: () => logs.logs,
    settings: {
      get isEnabled() {
        return dynamic.get('log.scrub.enable');
      },
      get intervalMs() {
        return dynamic.get('log.scrub.interval.ms');
      },
      get ioBytesPerSecondMax() {
        return dynamic.get('log.scrub.io.max.bytes.per.second');
      },
    },
    compare: async (log, digest) => late.gate?.comparison.scrubbed(log, digest),
    // The metadata of a broker without a session may be out of date.
    canBeRepaired: (log) => {
      const image = (late.membership?.self && late.publisher?.image) ?? emptyImage;
      const known = topicById(image, log.topicId)?.partitions[log.partition];
      const copies = otherCopiesCount(image, log, config['broker.id']);
      return known !== undefined && canSpare(known, copies, log.config['min.insync.replicas']);
    },
  });
  health.conditions.watch('repair-postponed', { trouble: () => postponedRepairs(scrubber) });
  health.conditions.watch('replicas-differ', {
    trouble: () => differingReplicas(late.gate?.comparison.disputes ?? []),
  });
  registerScrubMetrics(metrics, scrubber);
  return scrubber;
}

function postponedRepairs({ postponed: [first, ...more] }: Scrubber): string | undefined {
  if (first === undefined) return undefined;
  const { file, offset, reason } = first.damage;
  const others = more.length === 0 ? '' : `, and so are segments of ${more.length} more partitions`;
  const fix = 'the repair starts when enough other replicas are in sync; a single replica needs a backup';
  return `${file} is corrupt at offset ${offset} (${reason})${others}; ${fix}`;
}

function differingReplicas([first, ...more]: readonly string[]): string | undefined {
  const others = more.length === 0 ? '' : `, and so do ${more.length} more partitions`;
  return first && `${first}${others}; a third replica must show which log is right`;
}

function registerScrubMetrics(metrics: Metrics, scrubber: Scrubber): void {
  const { counts } = scrubber;
  metrics.total('naru_scrub_passes_total', 'Completed scrubbing passes over all logs', () => counts.passes);
  metrics.total('naru_scrub_read_bytes_total', 'Bytes that the scrubber has read', () => counts.readBytes);
  metrics.total(
    'naru_scrub_corrupt_segments_total',
    'Corrupt segments that the scrubber has found',
    () => counts.corruptSegments,
  );
  metrics.gauge(
    'naru_scrub_postponed_repairs',
    'Logs with a corrupt segment that wait for other in-sync replicas',
    () => scrubber.postponed.length,
  );
  metrics.gauge(
    'naru_scrub_last_pass_timestamp_seconds',
    'Completion time of the last scrubbing pass, or 0 before the first pass',
    () => (counts.lastPassEndMs ?? 0) / 1_000,
  );
}
