import { setTimeout as sleep } from 'node:timers/promises';
import type { Results } from '../../part.ts';
import { ofKind, type Secret } from '../manifests.ts';
import type { ClusterSecrets } from '../secrets.ts';
import type { PodCluster } from './pod-cluster.ts';
import type { RunningPod } from './running-pod.ts';

/** Nodes check their files every 10 seconds. */
const renewalLimitMs = 60_000;

/** Checks that neither `kubectl describe` nor `kubectl logs` would show a password or a key. */
export async function checkSecrecy(results: Results, { pods }: PodCluster, secrets: ClusterSecrets): Promise<void> {
  const texts = secrets.manifests.flatMap(({ stringData }) => Object.values(stringData).map(secretPart));
  const shown = await Promise.all(pods.map(async (pod) => ({ pod, text: await visibleText(pod) })));
  const leaks = shown.filter(({ text }) => texts.some((secret) => secret !== '' && text.includes(secret)));
  const names = leaks.map(({ pod }) => pod.pod.name).join();
  results.check('no argument, variable, log or page of a pod has a secret', leaks.length === 0, names);
}

/** The password, or a line of the private key. Certificates are public. */
function secretPart(text: string): string {
  if (!text.includes('-----BEGIN')) return text.trim();
  return /PRIVATE KEY-----\n(.+)\n/.exec(text)?.[1] ?? '';
}

async function visibleText(pod: RunningPod): Promise<string> {
  const { container, before, command, environment } = pod.pod;
  const port = container.ports.find(({ name }) => name === 'http')?.containerPort;
  const pages = ['metrics', 'readyz', 'livez', 'startupz', 'v1/can-restart'].map((page) => {
    return `curl --silent http://127.0.0.1:${port}/${page}`;
  });
  const script = ['cat /proc/[0-9]*/cmdline /proc/[0-9]*/environ', ...pages].join('; ');
  const { stdout } = await pod.exec(['sh', '-c', script]);
  if (!stdout.includes('naru_')) throw new Error(`${pod.pod.name} has no metrics`);
  return JSON.stringify([before, command, environment]) + stdout + pod.output;
}

/** The kubelet replaces the files of a changed Secret. Nodes use them without a restart. */
export async function checkRenewal(results: Results, { brokers }: PodCluster, secrets: ClusterSecrets): Promise<void> {
  secrets.renew();
  for (const { metadata, stringData } of ofKind<Secret>(secrets.manifests, 'Secret')) {
    if (!metadata.name.startsWith('naru-broker')) continue;
    for (const broker of brokers) broker.replaceSecret(metadata.name, stringData);
  }
  const end = Date.now() + renewalLimitMs;
  const waiting = (): readonly RunningPod[] => {
    return brokers.filter(({ output }) => !output.includes('the certificate was renewed'));
  };
  while (waiting().length > 0 && Date.now() < end) await sleep(500);
  const late = waiting().map(({ pod }) => pod.name);
  results.check('brokers use renewed certificates without a restart', late.length === 0, late.join());
}
