// A worker with `orderBy: 'key'` ends rather than run its jobs in any order.

import { errorCodes } from '@naru/kafka-protocol';
import type { Cluster } from '../cluster/cluster.ts';
import { type KafkaError, UnsupportedVersionError } from '../errors.ts';

/** Leaders with a lower revision of share sessions ignore the request for order. */
const orderRevision = 2;

/** Called before the first fetch, and with the revision of each delivery. */
export function unorderedError(cluster: Cluster, revision = orderRevision): KafkaError | undefined {
  if (cluster.connections.protocol === 'kafka') {
    const fix = "connect to Naru with protocol: 'naru', or use consumer.run({ orderBy: 'key' })";
    return new UnsupportedVersionError(`Kafka's protocol cannot order the jobs of a worker by key: ${fix}`);
  }
  if (revision >= orderRevision) return undefined;
  return new UnsupportedVersionError("a worker with orderBy: 'key' needs an upgrade of all brokers to release 0.8.0");
}

export function isOrderRefusal({ code }: KafkaError): boolean {
  return code === errorCodes.INVALID_CONFIG || code === errorCodes.UNSUPPORTED_VERSION;
}
