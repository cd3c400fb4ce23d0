import {
  defaultLogConfig,
  isCompacted,
  type LogConfig,
  logConfigDefinition,
  sameAsTotal,
  unlimited,
} from '../../log/log-config.ts';
import { isExcluded } from '../../metadata/backup-state.ts';
import type { ConfigOverrides, MetadataImage } from '../../metadata/metadata-image.ts';
import { dependsOnStore, isTiered } from '../../metadata/tiered-topics.ts';
import { isInternalTopic } from './topic-name.ts';

/**
 * Checks the new overrides of a topic against each other and against the cluster. As in Kafka, the settings of tiered
 * storage may have any values on a topic that is not tiered.
 */
export function tieringProblem(
  image: MetadataImage,
  name: string,
  overrides: ConfigOverrides,
  defaults: LogConfig = defaultLogConfig,
): string | undefined {
  const before = image.topics.get(name);
  if (!isTiered(overrides) && (before === undefined || !dependsOnStore(before))) return undefined;
  const wasTiered = before !== undefined && isTiered(before.config);
  const given = Object.entries(logConfigDefinition.check(Object.fromEntries(overrides)).values);
  const config: LogConfig = { ...defaults, ...Object.fromEntries(given.filter(([key]) => overrides.has(key))) };
  if (isCompacted(config)) return 'A topic with tiered storage cannot be compacted. Set cleanup.policy=delete.';
  if (isTiered(overrides))
    return (
      limitProblem(config, 'ms') ??
      limitProblem(config, 'bytes') ??
      (wasTiered ? undefined : clusterProblem(image, name))
    );
  if (!wasTiered || config['remote.log.delete.on.disable']) return undefined;
  return 'Disabling tiered storage deletes the remote records. Confirm it with remote.log.delete.on.disable=true, or keep them readable with remote.storage.enable=true and remote.log.copy.disable=true.';
}

function limitProblem(config: LogConfig, unit: 'ms' | 'bytes'): string | undefined {
  const local = config[`local.retention.${unit}`];
  const total = config[`retention.${unit}`];
  if (local === sameAsTotal || local === total) return undefined;
  if (config['remote.log.copy.disable'])
    return `With remote.log.copy.disable=true, local.retention.${unit} must be -2 or equal to retention.${unit}.`;
  if (total === unlimited || (local !== unlimited && local < total)) return undefined;
  return `local.retention.${unit}=${local} would keep more than retention.${unit}=${total}. Lower it, or set it to -2.`;
}

function clusterProblem({ backup }: MetadataImage, name: string): string | undefined {
  if (isInternalTopic(name)) return `The internal topic '${name}' cannot use tiered storage.`;
  if (!backup?.isEnabled) return "remote.storage.enable needs an object store. Run 'naru backup enable' first.";
  if (isExcluded(backup, name)) return `remote.storage.enable needs the backup, which excludes the topic '${name}'.`;
  return undefined;
}
