// While a command replaces pods, the StatefulSets have the strategy OnDelete, so that Kubernetes replaces none. An
// annotation keeps the user's strategy. An interrupted command therefore leaves a paused rollout, which can be resumed.
import type { Kubectl } from './kubectl.ts';
import type { StatefulSet } from './nodes.ts';

const savedStrategy = 'naru/update-strategy';
const onDelete = { type: 'OnDelete', rollingUpdate: null };

function annotationsOf({ metadata, spec }: StatefulSet): Record<string, string> {
  const strategy = JSON.stringify({ type: 'RollingUpdate', ...spec.updateStrategy });
  return { [savedStrategy]: metadata.annotations?.[savedStrategy] ?? strategy };
}

/** Returns a manifest whose application restarts no pod. */
export function paused(set: StatefulSet): StatefulSet {
  const annotations = { ...set.metadata.annotations, ...annotationsOf(set) };
  return { ...set, metadata: { ...set.metadata, annotations }, spec: { ...set.spec, updateStrategy: onDelete } };
}

/** Pauses the rollout of a StatefulSet, and applies a strategic merge patch to its template in the same step. */
export function pause(kubectl: Kubectl, set: StatefulSet, template: object): Promise<void> {
  const metadata = { annotations: annotationsOf(set) };
  return patch(kubectl, set, { metadata, spec: { updateStrategy: onDelete, template } });
}

/** Fails if `set` has changed since it was read, because its pods may then be outdated again. */
export async function resume(kubectl: Kubectl, set: StatefulSet): Promise<void> {
  const { annotations, resourceVersion } = set.metadata;
  const strategy = annotations?.[savedStrategy];
  if (strategy === undefined) return;
  const metadata = { resourceVersion, annotations: { [savedStrategy]: null } };
  await patch(kubectl, set, { metadata, spec: { updateStrategy: JSON.parse(strategy) } });
}

/** Flux reverts the fields that kubectl has set, unless they have this manager. */
const manager = '--field-manager=flux-client-side-apply';

export async function patch(
  kubectl: Kubectl,
  { metadata }: Pick<StatefulSet, 'metadata'>,
  change: object,
): Promise<void> {
  await kubectl.call(['patch', 'statefulset', metadata.name, manager, `--patch=${JSON.stringify(change)}`]);
}
