import { type CodeBlock, codeBlocks, read } from '../../../manual/pages.ts';

const installation = 'docs/operations/kubernetes.md';
const secrets = 'docs/operations/kubernetes-secrets.md';
const clients = 'docs/operations/kubernetes-clients.md';
const recovery = 'docs/operations/kubernetes-recovery.md';
const gitops = 'docs/operations/kubernetes-gitops.md';
const services = 'docs/connect/deployment.md';
export const kubernetesPages: readonly string[] = [installation, secrets, clients, recovery, gitops];

/** The code blocks that the scenarios follow. Each pattern matches one block of its page. */
export const steps = {
  chooseNamespace: [installation, /^NAMESPACE=/],
  createSecrets: [installation, /secrets --user/],
  kustomization: [installation, /^# my-cluster\/kustomization/],
  clusterFile: [installation, /^# my-cluster\/cluster/],
  rollout: [installation, /rollout my-cluster/],
  listTopics: [installation, /--list/],
  export: [installation, /naru export/],
  changeRetention: [installation, /log.retention.hours/],
  restart: [installation, /--restart/],
  fourthCertificate: [installation, /--brokers 4/],
  fourBrokers: [installation, /^replicas:/],
  nameClass: [installation, /storageClassName/],
  classOfEks: [installation, /^# gp3/],
  uninstall: [installation, /cluster-stops/],
  listClaims: [installation, /get pvc/],
  deleteClaims: [installation, /delete pvc/],
  renew: [secrets, /--renew/],
  replaceAuthority: [secrets, /secrets --replace-ca/],
  findShared: [secrets, /sha256/],
  replaceShared: [secrets, /delete secret/],
  manualRollout: [gitops, /manual-rollout/],
  rolloutAfterSync: [gitops, /" rollout/],
  keepJob: [gitops, /ttlSeconds/],
  shopSettings: [clients, /^cat >/],
  laptopComponent: [clients, /components\/port-forward/],
  forwardBrokers: [clients, /port-forward naru-broker/],
  laptopClient: [clients, /localhost:19091/],
  outsideComponent: [clients, /components\/outside/],
  outsideNames: [clients, /--domain/],
  serverKustomization: [clients, /^# my-server/],
  deployServer: [clients, /apply -k my-server/],
  forwardServer: [clients, /port-forward naru-server/],
  doctor: [recovery, /naru doctor/],
  lowerRetention: [recovery, /retention.bytes/],
  replaceVolumes: [recovery, /delete pvc/],
  stopAndStart: [recovery, /stop naru-broker-2/],
  coordinatorStatus: [recovery, /coordinator status/],
  recoverFromSurvivor: [recovery, /coordinator recover$/m],
  saveSnapshot: [recovery, /snapshot save/],
  restoreSnapshot: [recovery, /snapshot restore/],
  recoverFromBrokers: [recovery, /--cluster-id/],
  enableBackup: [recovery, /backup enable/],
  restoreComponents: [recovery, /components\/restore/],
  serviceSecrets: [services, /service-acls.sh \$0/],
  serviceComponents: [services, /components\/connect/],
} as const satisfies Record<string, readonly [string, RegExp]>;

export type Step = keyof typeof steps;

export function blockOf(step: Step): CodeBlock {
  const [page, pattern] = steps[step];
  const found = codeBlocks(read(page)).filter(({ code }) => pattern.test(code));
  if (found.length !== 1) throw new Error(`${found.length} blocks of ${page} match ${pattern}; update steps.ts`);
  return found[0] as CodeBlock;
}
