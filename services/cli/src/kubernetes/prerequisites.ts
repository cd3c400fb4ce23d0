// Without these objects, a rollout would wait until its time limit. A check passes if the user may not read them.
import { CommandError } from '../command.ts';
import { remark } from '../flags.ts';
import { naruCommand } from './advice.ts';
import { isApplyJob } from './apply-job.ts';
import { asKubectlError, type Kubectl, KubectlError, type KubernetesObject } from './kubectl.ts';
import type { Claim, StatefulSet } from './nodes.ts';
import { SecretSet } from './secret-set.ts';
import { adminConflict } from './secrets.ts';

export async function checkSecrets(
  kubectl: Kubectl,
  objects: readonly KubernetesObject[],
  { spec }: StatefulSet,
): Promise<void> {
  const certificates = 'naru-broker-certificates';
  const isMounted = (name: string): boolean =>
    spec.template.spec.volumes?.some(({ secret }) => secret?.secretName === name) ?? false;
  // The manifests may bring their own Secrets, also as a SealedSecret or an ExternalSecret.
  const names = [certificates, 'naru-admin', 'naru-users'].filter(
    (name) => !objects.some(({ metadata }) => metadata.name === name),
  );
  if (!names.some(isMounted)) return;
  const secrets = await SecretSet.read(kubectl, names).catch(asKubectlError);
  if (secrets instanceof KubectlError) return;
  const conflict = objects.some(isApplyJob) ? adminConflict(kubectl, secrets) : undefined;
  const listsAdmin = objects.some(({ data }) => /name\W+admin(?![\w.-])/.test(data?.['cluster.yaml'] ?? ''));
  if (conflict !== undefined && listsAdmin) throw new CommandError(conflict);
  if (conflict !== undefined) remark(`WARNING: ${conflict}`);
  const create = naruCommand(
    kubectl,
    'secrets',
    isMounted(certificates) ? `--brokers=${spec.replicas}` : '--without-certificates',
  );
  const missing = names.find((name) => isMounted(name) && secrets.keysOf(name).length === 0);
  if (missing !== undefined) remark(`The pods wait for the Secret ${missing}. If the context is right, run:${create}`);
  const hasCertificate = (id: number): boolean => secrets.get(certificates, `naru-broker-${id}.pem`) !== undefined;
  if (isMounted(certificates) && spec.replicas > 1 && hasCertificate(1) && !hasCertificate(spec.replicas))
    throw new CommandError(`naru-broker-${spec.replicas} has no certificate. Create it first:${create}`);
}

/** Only warns, because the volumes or the class may be created after the claims. */
export async function checkStorage(
  kubectl: Kubectl,
  objects: readonly KubernetesObject[],
  sets: readonly StatefulSet[],
): Promise<void> {
  const claims = sets.flatMap(({ spec }) => spec.volumeClaimTemplates ?? []);
  if (claims.every(({ spec }) => spec?.storageClassName !== undefined)) return;
  const existing = await kubectl
    .get<Claim>('storageclasses,persistentvolumes,persistentvolumeclaims')
    .catch(asKubectlError);
  if (existing instanceof KubectlError) return;
  const providesVolume = ({ kind, metadata: { name, annotations = {} }, spec }: Claim): boolean =>
    kind === 'StorageClass'
      ? Object.entries(annotations).some(([key, value]) => key.endsWith('/is-default-class') && value === 'true')
      : kind === 'PersistentVolume'
        ? !spec?.storageClassName
        : name.startsWith('data-naru-');
  if ([...objects, ...existing].some(providesVolume)) return;
  remark(
    'WARNING: the claims name no StorageClass, and the cluster has no default. The pods wait until it has a default ' +
      'class or matching volumes. To name a class instead, see docs/operations/kubernetes.md#storage',
  );
}
