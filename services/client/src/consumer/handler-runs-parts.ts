import type { Cluster } from '../cluster/cluster.ts';
import type { ConsumerConfig } from '../config.ts';
import type { ObservableResults } from '../rules/observable-results.ts';
import type { Acknowledgements } from './acknowledgements.ts';
import type { ConsumerParts } from './consumer-options.ts';
import type { ConsumerGroup } from './groups/consumer-group.ts';
import type { LoopParts } from './loops.ts';

/** The parts of a consumer that its runs need. */
export interface HandlerRunsParts<K, V> extends LoopParts<K, V>, Omit<ConsumerParts<K, V>, 'reading'> {
  readonly cluster: Cluster;
  readonly config: ConsumerConfig;
  readonly acknowledgements: Acknowledgements | undefined;
  readonly results: ObservableResults;
  readonly group: () => ConsumerGroup | undefined;
}
