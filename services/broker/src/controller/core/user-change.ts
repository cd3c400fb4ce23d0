import type { WriteOperation } from '@naru/coordinator-client';
import { type MetadataImage, noConfig } from '../../metadata/metadata-image.ts';
import { encodeUserSecret } from '../../metadata/user-image.ts';
import { encodeConfig } from '../../metadata/znode-codecs.ts';
import { paths } from '../../metadata/znode-paths.ts';
import { type ControllerGuard, controllerCheck } from './planner.ts';
import { type Refusal, refuse } from './refusal.ts';
import { type ConfigChange, changedConfig } from './topic-config-change.ts';
import { userNameProblem } from './user-name.ts';

/** Every broker keeps all users in memory. */
export const usersMax = 100_000;

/** The coordinators' limit for the length of a path. */
const pathLengthMax = 1_024;

/** Changes the settings of a user, whose znode exists as long as it has settings. The caller has checked the values. */
export function planAlterUser(
  image: MetadataImage,
  name: string,
  change: ConfigChange,
  { guard, secret }: { readonly guard: ControllerGuard; readonly secret: Uint8Array },
): { readonly ok: true; readonly multis: readonly (readonly WriteOperation[])[] } | Refusal {
  const current = image.users.get(name);
  const config = changedConfig(current?.config ?? noConfig, change);
  const path = paths.user(name);
  if (isUserNameTooLong(name)) return refuse('UNACCEPTABLE_CREDENTIAL', 'The name of the user is too long.');
  if (config.size === 0) {
    const multis = current === undefined ? [] : [[controllerCheck(guard), { kind: 'delete', path } as const]];
    return { ok: true, multis };
  }
  const problem = userNameProblem(name, image.users);
  if (problem !== undefined) return refuse('UNACCEPTABLE_CREDENTIAL', problem);
  if (current === undefined && image.users.size >= usersMax) {
    return refuse('POLICY_VIOLATION', `The limit of ${usersMax} users has been reached.`);
  }
  const data = encodeConfig(config);
  const write: WriteOperation =
    current === undefined ? { kind: 'create', path, data } : { kind: 'set-data', path, data };
  const first: readonly WriteOperation[] =
    image.userSecret === undefined ? [{ kind: 'create', path: paths.userSecret, data: encodeUserSecret(secret) }] : [];
  return { ok: true, multis: [[controllerCheck(guard), ...first, write]] };
}

export function isUserNameTooLong(name: string): boolean {
  return paths.user(name).length > pathLengthMax;
}
