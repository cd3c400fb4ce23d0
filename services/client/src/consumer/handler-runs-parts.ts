import type { Cluster } from '../cluster/cluster.ts';
import type { ConsumerConfig } from '../config.ts';
import type { Lifetime } from '../rules/lifetime.ts';
import type { ConsumerParts } from './consumer-options.ts';
import type { ConsumerGroup } from './groups/consumer-group.ts';
import type { LoopParts } from './loops.ts';

/** The parts of a consumer that its runs need. */
export interface HandlerRunsParts<K, V>
  extends LoopParts<K, V>,
    Pick<ConsumerParts<K, V>, 'deadLetterTo' | 'deserializers'> {
  readonly cluster: Cluster;
  readonly config: ConsumerConfig;
  readonly lifetime: Lifetime;
  readonly group: () => ConsumerGroup | undefined;
}
