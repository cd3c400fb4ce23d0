// The procedures that several scenarios contain.
import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse, stringify } from 'yaml';
import type { Release } from '../../../compatibility/releases.ts';
import { currentImage, releasedArchive, unpacked } from '../cluster/images.ts';
import { asShop } from '../harness/client-pod.ts';
import { kustomizationFile, namespace, Operator } from '../harness/operator.ts';
import { allNodes, brokers } from '../harness/pod-history.ts';
import type { Site } from '../harness/site.ts';
import { blockOf } from '../harness/steps.ts';

/** Installs an earlier release with its own image, manifests and commands. */
export async function installRelease(site: Site, release: Release): Promise<void> {
  await site.cluster.load(await releasedArchive(release));
  site.operator.useCheckout(unpacked(release));
  await site.install();
}

export async function checkImages(site: Site): Promise<void> {
  const images = await site.operator.kubectl(`get pods ${allNodes.join(' ')} -o 'jsonpath={..spec..image}'`);
  site.checkNone(
    'all pods have the new image',
    images.split(' ').filter((image) => image !== currentImage),
  );
}

/** The rollout of the manual, with a time limit that lets a test see it give up. */
export function impatientRollout(): string {
  return `${blockOf('rollout').code.trim()} --timeout 20s`;
}

export async function checkTopic(site: Site, what: string, topic: string): Promise<void> {
  site.checkText(what, await site.operator.follow('listTopics'), new RegExp(`^${topic}$`, 'm'));
}

export function addTopic({ operator }: Site, topic: string): void {
  operator.edit('my-cluster/cluster.yaml', { 'topics:': `topics:\n  - name: ${topic}` });
}

/** Sets the counts of pods in the kustomization. */
export function setCounts({ operator }: Site, broker: number, coordinator = 3): void {
  const replicas = Object.entries({ broker, coordinator }).map(([role, count]) => ({ name: `naru-${role}`, count }));
  operator.write(
    kustomizationFile,
    stringify({ ...parse(operator.read(kustomizationFile)), replicas }, { lineWidth: 0 }),
  );
}

/** A machine without the client, and with a broker that a StatefulSet would not restart first. */
export function expendableMachine({ pods }: Site): string {
  const machine = brokers.map((name) => pods.machineOf(name)).find((each) => each !== pods.machineOf('client'));
  if (machine === undefined) throw new Error('all brokers share one machine; the scenario needs three');
  return machine;
}

/** Rolls out the changed files while pods wait for the volumes of a drained machine. */
export async function rollOutBehindDrain(site: Site): Promise<void> {
  const { operator, pods } = site;
  const machine = expendableMachine(site);
  await operator.kubectl(`drain ${machine} --ignore-daemonsets --delete-emptydir-data`);
  const second = brokers.find((name) => pods.isUp(name));
  operator.write(
    'eviction.json',
    JSON.stringify({ apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: second } }),
  );
  const evict = `kubectl create --raw /api/v1/namespaces/${namespace}/pods/${second}/eviction -f eviction.json`;
  await site.checkFailure('a second broker cannot be evicted', evict, /disruption budget/);

  const stopped = pods.watchStops();
  await site.checkFailure('a rollout pauses behind a drained machine', impatientRollout(), /timed out.*naru-.*paused/s);
  const rollout = operator.start(blockOf('rollout').code);
  await site.untilPrinted('a repeated rollout says what it waits for', rollout, /waiting: .*naru-/);
  site.checkNone('no further pod has stopped', stopped());
  await operator.kubectl(`uncordon ${machine}`);
  await operator.run(rollout);
  await site.untilUp('the rollout completes when the machine has returned');
}

/** Checks what the running brokers were started with. */
export async function checkRetentionHours(site: Site, hours: number): Promise<void> {
  const args = await site.operator.kubectl(`get pods ${brokers.join(' ')} -o 'jsonpath={..containers[0].args[-1]}'`);
  site.checkText(`all brokers have a retention of ${hours} hours`, args, new RegExp(`^(\\S+hours=${hours} ?){3}$`));
}

const ordersCount = 100;

/** Writes as the user of the manual's file to its topic. */
export function writeOrders({ client }: Site, connection = asShop): Promise<void> {
  return client.writeNumbers(connection, 'orders', ordersCount);
}

export async function checkOrders({ client, results }: Site, when: string, connection = asShop): Promise<void> {
  const hasAll = await client.readsNumbers(connection, 'orders', ordersCount, `--group shop-${crypto.randomUUID()}`);
  results.check(`a new consumer reads all orders ${when}`, hasAll, 'some are missing');
}

/** Renews the certificates from a directory that has nothing but a checkout. */
export async function renewElsewhere(site: Site, nodes = allNodes): Promise<void> {
  const { operator, pods } = site;
  const stopped = pods.watchStops();
  const colleague = new Operator(site.cluster, join(operator.folder, 'elsewhere'));
  await colleague.follow('renew');
  await site.eventually('all nodes load new certificates', () => site.haveLogged(nodes, /certificate was renewed/));
  await untilServed(site, colleague, nodes);
  site.checkNone('the renewal restarts no node', stopped());
}

/** Waits until each broker presents the certificate of the issuer's directory, and the client's ca.pem accepts it. */
export async function untilServed(site: Site, issuer: Operator, nodes = allNodes): Promise<void> {
  const print = 'function () { console.log(this.getPeerCertificate().fingerprint256); process.exit() }';
  for (const name of nodes.filter((each) => each.includes('broker'))) {
    const { fingerprint256 } = new X509Certificate(issuer.read(`certificates/${name}.pem`));
    const host = `${name}.naru-brokers.${namespace}.svc`;
    const connect = `tls.connect(9096, "${host}", { ca: fs.readFileSync("certificates/ca.pem") }, ${print})`;
    await site.eventually(`the client accepts the new certificate of ${name}`, async () => {
      return (await site.client.attempt(`node -e '${connect}'`)).stdout.trim() === fingerprint256;
    });
  }
}

/** Follows the manual until no pod and no record is left. */
export async function uninstall(site: Site): Promise<void> {
  const { operator } = site;
  await operator.follow('uninstall');
  site.checkText('the volumes outlive the cluster', await operator.follow('listClaims'), /(data-naru-.*){6}/s);
  await operator.follow('deleteClaims');
}

/** Gives these pods empty volumes, without waiting for a safe moment. */
export async function loseVolumes({ operator }: Site, names: readonly string[]): Promise<void> {
  await operator.kubectl(`delete pvc --wait=false ${names.map((name) => `data-${name}`).join(' ')}`);
  await operator.kubectl(`delete pod --grace-period=1 ${names.join(' ')}`);
}

/** Waits until all brokers have an error, and for longer than Kubernetes needs to react to their probes. */
export async function untilNoBrokerIsReady(site: Site, condition: RegExp): Promise<void> {
  await site.eventually(`/readyz of every broker fails with ${condition.source}`, async () => {
    const responses = await Promise.all(brokers.map((name) => site.httpGet(name, '/readyz')));
    return responses.every((text) => /^\S+ 503/.test(text) && condition.test(text));
  });
  const probe = await site.operator.kubectl("get pod naru-broker-1 -o 'jsonpath={..containers[0].readinessProbe}'");
  const { periodSeconds, failureThreshold } = JSON.parse(probe);
  await sleep(periodSeconds * (failureThreshold + 2) * 1_000);
}
