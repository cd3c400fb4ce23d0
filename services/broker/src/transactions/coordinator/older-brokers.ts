import { brokersWithout, supports } from '../../metadata/features.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';

/**
 * Names the brokers whose release does not support transactions, or returns undefined if there are none. Such a broker
 * would expose aborted records to `read_committed` consumers as soon as it led a partition that contains them.
 *
 * `away` lists the offline brokers that are expected to return. For those brokers, only the release that first used the
 * data directory is known. If that release is too old, the broker must be running with a newer release to pass the
 * check.
 */
export function olderBrokers(
  { brokers, directories }: MetadataImage,
  away: readonly number[] = [],
): string | undefined {
  const running = brokersWithout(brokers, 'transactions');
  const stopped = away.filter((id) => !supports(directories.get(id)?.features, 'transactions'));
  if (running.length > 0) return `Transactions need an upgrade of ${named(running)}.`;
  if (stopped.length === 0) return undefined;
  return `Before the first transaction, start ${named(stopped)} with this release, or unregister it.`;
}

function named(ids: readonly number[]): string {
  return `${ids.length === 1 ? 'broker' : 'brokers'} ${ids.join(', ')}`;
}
