import { groupBy } from '@naru/runtime';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import type { ReplicaSet } from '../metadata/set-aside.ts';
import { faultsOf } from '../metadata/standing.ts';

/** A note about one partition for the operator. */
export interface PartitionNote {
  /** For example `orders-0`. */
  readonly name: string;
  readonly text: string;
}

/** The maximum number of partitions that one line names. The rest are only counted. */
const namedMax = 5;

/** One line for each distinct text, with the affected partitions. */
export function linesOf(notes: readonly PartitionNote[]): readonly string[] {
  return [...groupBy(notes, ({ text }) => text)].map(([text, same]) => {
    const more = same.length - namedMax;
    const names = same.map(({ name }) => name).toSorted();
    return `${names.slice(0, namedMax).join(', ')}${more > 0 ? ` and ${more} more` : ''}: ${text}`;
  });
}

/** Describes the events that must occur before the replicas on these brokers are in sync. */
export function waitsFor(image: MetadataImage, set: ReplicaSet, missing: readonly number[]): string {
  const runs = (id: number): boolean => image.brokers.get(id)?.stopping === false;
  const away = missing.filter((id) => !runs(id));
  const behind = missing.filter(runs);
  const texts = [
    ...(away.length > 0 ? [`${brokersText(away)} to start`] : []),
    ...(behind.length > 0 ? [`${brokersText(behind)} to catch up`] : []),
  ];
  return [`waiting for ${texts.join(' and for ')}`, ...faultsOf(image, set, behind)].join('; ');
}

export function brokersText(ids: readonly number[]): string {
  return `broker${ids.length === 1 ? '' : 's'} ${ids.join(', ')}`;
}
