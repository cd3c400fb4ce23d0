import { logStartOf } from './log-start.ts';
import type { ConfigOverrides, TopicImage } from './metadata-image.ts';

/** Brokers have no default for `remote.storage.enable`, so the topic's own settings decide. */
export function isTiered(config: ConfigOverrides): boolean {
  return config.get('remote.storage.enable')?.trim().toLowerCase() === 'true';
}

/** Whether the object store has the only copy of some records of the topic, or may have it soon. */
export function dependsOnStore({ config, partitions }: TopicImage): boolean {
  return isTiered(config) || partitions.some(({ state }) => logStartOf(state).isTiered);
}
