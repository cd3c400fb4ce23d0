import { parseAllDocuments } from 'yaml';
import { CommandError } from '../command.ts';
import { kubectlCommand } from './advice.ts';
import { isApplyJob, withDueJob } from './apply-job.ts';
import { type Kubectl, type KubernetesObject, objectsIn } from './kubectl.ts';
import { isNodeSet, type NodeSet, type StatefulSet, setNames } from './nodes.ts';
import { paused } from './update-strategy.ts';
import { report } from './waiting.ts';

/** `kubectl apply` copies an object into its annotations, which hold 256 KiB, and escapes some characters there. */
const copiedBytesMax = 200_000;
const configMapBytesMax = 2 ** 20;

/** Returns the objects of a kustomization, in a form whose application restarts no node. */
export async function render(kubectl: Kubectl, directory: string): Promise<KubernetesObject[]> {
  const documents = parseAllDocuments(await kubectl.call(['kustomize', directory]));
  const objects: KubernetesObject[] = documents.map((document) => document.toJS());
  const sets = objects.filter(isNodeSet);
  if (sets.length !== setNames.length) {
    throw new CommandError(
      `${directory} lacks the StatefulSet ${setNames.join(' or ')}; name the kustomization of a cluster, or use 'kubectl apply -k'`,
    );
  }
  for (const { metadata, spec } of sets) {
    const { name, namespace = kubectl.namespace } = metadata;
    if (namespace !== kubectl.namespace)
      throw new CommandError(
        `${directory} is for the namespace ${namespace}, not ${kubectl.namespace}; correct -n, or the kustomization`,
      );
    if (spec.ordinals?.start !== 1)
      throw new CommandError(`ordinals.start of ${name} must be 1, because the ordinals are the ids of the nodes`);
  }
  for (const { kind, metadata, data = {} } of objects) {
    if (kind === 'ConfigMap' && Buffer.byteLength(Object.values(data).join('')) > configMapBytesMax)
      throw new CommandError(
        `the ConfigMap ${metadata.name} exceeds Kubernetes' limit of 1 MiB; shorten its files, or see docs/operations/apply.md`,
      );
  }
  const hasJob = objects.some(isApplyJob);
  return objects.map((each) => (isNodeSet(each) ? paused(hasJob ? withDueJob(each, directory) : each) : each));
}

/** Returns the StatefulSets as they would become. A real run would continue after a rejected object. */
export async function tryManifests(
  kubectl: Kubectl,
  objects: readonly KubernetesObject[],
  running: readonly NodeSet[],
): Promise<StatefulSet[]> {
  const sets = objects.filter(isNodeSet);
  // A dry run fails in a namespace that the same list would create.
  if (running.length === 0 && objects.some(({ kind }) => kind === 'Namespace')) return sets;
  const outputs = await apply(kubectl, objects, '--dry-run=server', '--output=json').catch((cause: Error) => {
    // kubectl repeats the whole patch of each rejected object.
    const message = cause.message.replace(/error when applying patch:.*?\nfor: "STDIN": /gs, '');
    throw new CommandError(message + immutableAdvice(kubectl, message, sets, running), { cause });
  });
  return outputs.flatMap((text) => objectsIn(text)).filter(isNodeSet);
}

export async function applyManifests(kubectl: Kubectl, objects: readonly KubernetesObject[]): Promise<void> {
  report((await apply(kubectl, objects)).join('').trimEnd());
}

/** Only large objects are applied on the server, so that the others remain compatible with a plain `kubectl apply`. */
async function apply(kubectl: Kubectl, objects: readonly KubernetesObject[], ...flags: string[]): Promise<string[]> {
  const large = objects.filter(
    (each) => Buffer.byteLength(JSON.stringify(each).replace(/[<>&]/g, '\\u0000')) > copiedBytesMax,
  );
  const small = objects.filter((each) => !large.includes(each) && !isApplyJob(each));
  const send = (items: readonly KubernetesObject[], ...own: string[]): Promise<string> =>
    kubectl.call(['apply', ...flags, '-f', '-', ...own], { apiVersion: 'v1', kind: 'List', items });
  // The user's kuberc may have other defaults.
  const applied = await send(small, '--server-side=false', '--force-conflicts=false');
  return [applied, large.length === 0 ? '' : await send(large, '--server-side', '--force-conflicts')];
}

function immutableAdvice(
  kubectl: Kubectl,
  message: string,
  sets: readonly StatefulSet[],
  running: readonly NodeSet[],
): string {
  const rejected = running.filter(({ set }) =>
    new RegExp(`${set.metadata.name}\\W+ is invalid.*(updates to statefulset spec|immutable)`).test(message),
  );
  if (rejected.length === 0) return '';
  const identityOf = ({ spec }: StatefulSet): string =>
    JSON.stringify([spec.selector, spec.serviceName, spec.volumeClaimTemplates?.map(({ metadata }) => metadata.name)]);
  if (rejected.some(({ set }) => !sets.map(identityOf).includes(identityOf(set))))
    return '\nThe selector, the Service and the names of the claims must not change. To migrate to TLS, see docs/operations/kubernetes.md.';
  return (
    '\nUndo that change, or delete the StatefulSet without its pods. Existing claims keep their size and class:' +
    kubectlCommand(
      kubectl,
      'delete',
      'statefulset',
      ...rejected.map(({ set }) => set.metadata.name),
      '--cascade=orphan',
    )
  );
}
