import type { Admin, ClientLogger } from '@naru/client';
import type { Topology } from '../topology/topology.ts';
import type { Settings } from './settings.ts';

/** Only logs a warning, because the topic may be created before, or by, the first record that is written to it. */
export async function warnOfMissingOutputs(
  admin: Admin,
  topology: Topology,
  { deadLetter }: Settings,
  logger: ClientLogger,
): Promise<void> {
  const writers = new Map(deadLetter === undefined ? [] : [[deadLetter, 'deadLetter']]);
  for (const node of topology.nodes)
    if (node.kind === 'sink' && typeof node.topic === 'string' && !topology.internalTopics.has(node.topic))
      writers.set(node.topic, node.name);
  if (writers.size === 0) return;
  for (const topic of await admin.describeTopics([...writers.keys()]).settled()) {
    if ('partitions' in topic) continue;
    const fields = { operator: writers.get(topic.name), topic: topic.name, err: topic.error };
    logger.warn(fields, 'an output topic of the application was not found');
  }
}
