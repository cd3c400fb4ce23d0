import type { ConfigDefinition, Settings } from '@naru/config';
import type { WriteOperation } from '@naru/coordinator-client';
import { defaultBrokerConfig, type MetadataImage, noConfig } from '../../metadata/metadata-image.ts';
import { encodeConfig } from '../../metadata/znode-codecs.ts';
import { paths } from '../../metadata/znode-paths.ts';
import { partitionSettingNames } from './controller-settings.ts';
import { type ControllerGuard, controllerCheck } from './planner.ts';
import { type Refusal, refuse } from './refusal.ts';
import { type ConfigChange, changedConfig, configProblem } from './topic-config-change.ts';

/**
 * Changes the settings of one broker, or of all brokers (`<default>`). Only the controller writes these znodes, and the
 * image shows its last write, so no version has to be checked.
 */
export function planAlterBrokerConfig(
  image: MetadataImage,
  name: string,
  change: ConfigChange,
  { guard, dynamicConfig }: { readonly guard: ControllerGuard; readonly dynamicConfig: ConfigDefinition<Settings> },
): { readonly ok: true; readonly multis: readonly (readonly WriteOperation[])[] } | Refusal {
  if (name !== defaultBrokerConfig && !isKnown(image, name)) {
    return refuse(
      'INVALID_REQUEST',
      `There is no broker '${name}'. To change the settings of all brokers, leave the name empty.`,
    );
  }
  const current = image.brokerConfigs.get(name);
  // Removing a setting that does not exist is not an error, even for unknown keys, because Kafka's tools remove
  // throttles that were never set.
  const fixed = [...change.set.keys()].filter((key) => dynamicConfig.settingOf(key)?.isStatic);
  if (fixed.length > 0) {
    const names = changeableNames(dynamicConfig).join(', ');
    return refuse(
      'INVALID_REQUEST',
      `${fixed.join(', ')} cannot be changed while brokers run. The dynamic settings are ${names}. All other settings are read from the properties file at startup.`,
    );
  }
  // Brokers read the TLS settings of their listeners only from their own overrides.
  const ofListener = [...change.set.keys()].find((key) => /^listener\.name\.[^.]+\.ssl\./.test(key));
  if (name === defaultBrokerConfig && ofListener !== undefined) {
    return refuse('INVALID_REQUEST', `${ofListener} cannot be a default for all brokers. Set it for each broker id.`);
  }
  const problem = configProblem(dynamicConfig, change.set) ?? agreementProblem(name, change);
  if (problem !== undefined) return refuse('INVALID_CONFIG', problem);
  const data = encodeConfig(changedConfig(current ?? noConfig, change));
  const path = paths.brokerConfig(name);
  const write: WriteOperation =
    current === undefined ? { kind: 'create', path, data } : { kind: 'set-data', path, data };
  return { ok: true, multis: [[controllerCheck(guard), write]] };
}

/**
 * Any broker can become the controller or a partition leader, so all of them must apply the same value. Brokers learn
 * of a change at different times, which is safe because a leader does not commit records while its partition has an
 * ELR (R3). After a change, the controller reconsiders every partition and clears the ELRs that are no longer needed.
 */
function agreementProblem(name: string, { set }: ConfigChange): string | undefined {
  const key = partitionSettingNames.find((one) => set.has(one));
  if (key === undefined || name === defaultBrokerConfig) return undefined;
  return `${key} cannot be set for one broker, because all brokers must agree on it. Set it for all brokers (--entity-default) or for a topic.`;
}

/** The settings for which a change takes effect. A setting that rejects its own default rejects every value. */
function changeableNames({ settings }: ConfigDefinition<Settings>): readonly string[] {
  return Object.entries(settings)
    .filter(([, setting]) => !setting.isStatic && !setting.withoutEffect)
    .filter(([, { refuse, default: standard }]) => refuse?.(standard as never) === undefined)
    .map(([name]) => name);
}

/** Includes brokers that are down. */
function isKnown(image: MetadataImage, name: string): boolean {
  const id = Number(name);
  return String(id) === name && (image.brokers.has(id) || image.directories.has(id));
}
