import type { WriteOperation } from '@naru/coordinator-client';
import { type MetadataImage, noConfig } from '../../metadata/metadata-image.ts';
import { encodeConfig } from '../../metadata/znode-codecs.ts';
import { paths } from '../../metadata/znode-paths.ts';
import { type ControllerGuard, controllerCheck } from './planner.ts';
import { type Refusal, refuse } from './refusal.ts';
import { type ConfigChange, changedConfig } from './topic-config-change.ts';

/**
 * The maximum number of resources with their own settings. The settings of a group outlive the group, so nothing else
 * bounds this number.
 */
export const resourceConfigsMax = 10_000;

/** The coordinators' limit for the length of a path. */
const pathLengthMax = 1_024;

/**
 * Changes the settings of a resource that is neither a topic nor a broker. `key` is `type:name`; the caller has checked
 * the values. The znode of a resource without settings is deleted.
 */
export function planAlterResourceConfig(
  image: MetadataImage,
  key: string,
  change: ConfigChange,
  guard: ControllerGuard,
): { readonly ok: true; readonly multis: readonly (readonly WriteOperation[])[] } | Refusal {
  const current = image.resourceConfigs.get(key);
  const config = changedConfig(current ?? noConfig, change);
  const path = paths.resourceConfig(key);
  if (path.length > pathLengthMax) return refuse('INVALID_REQUEST', 'The name is too long to have settings.');
  if (config.size === 0) {
    const multis = current === undefined ? [] : [[controllerCheck(guard), { kind: 'delete', path } as const]];
    return { ok: true, multis };
  }
  if (current === undefined && image.resourceConfigs.size >= resourceConfigsMax) {
    return refuse(
      'POLICY_VIOLATION',
      `${resourceConfigsMax} groups and other resources already have their own settings.`,
    );
  }
  const data = encodeConfig(config);
  const write: WriteOperation =
    current === undefined ? { kind: 'create', path, data } : { kind: 'set-data', path, data };
  return { ok: true, multis: [[controllerCheck(guard), write]] };
}
