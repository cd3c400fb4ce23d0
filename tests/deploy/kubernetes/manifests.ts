import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

export const repository = fileURLToPath(new URL('../../..', import.meta.url));

/** A user's own kustomization: `three-zones` with every component. */
export const everyComponent = 'tests/deploy/kubernetes/every-component';

export const kustomizations = [
  'deploy/k8s/overlays/staging',
  'deploy/k8s/overlays/three-zones',
  everyComponent,
] as const;

/** The steps that enable TLS on a running cluster. Each step is a component on top of a plaintext overlay. */
export const stepsToTls = ['to-tls/1-accept-both', 'to-tls/2-use-tls', 'secured'] as const;

export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: Metadata;
}

interface Metadata {
  readonly name: string;
  readonly namespace?: string;
  readonly labels?: Labels;
  readonly annotations?: Labels;
}

export type Labels = Readonly<Record<string, string>>;

export interface ConfigMap extends Manifest {
  readonly data: Readonly<Record<string, string>>;
}

export interface StatefulSet extends Manifest {
  readonly spec: {
    readonly replicas: number;
    readonly serviceName: string;
    readonly ordinals: { readonly start: number };
    readonly template: { readonly metadata: { readonly labels: Labels }; readonly spec: PodSpec };
  };
}

export interface PodSpec {
  readonly terminationGracePeriodSeconds: number;
  readonly initContainers?: readonly InitContainer[];
  readonly containers: readonly [Container, ...Container[]];
  readonly volumes: readonly Volume[];
}

export interface Volume {
  readonly name: string;
  readonly configMap?: { readonly name: string };
  readonly secret?: { readonly secretName: string; readonly defaultMode?: number; readonly optional?: boolean };
}

export interface InitContainer {
  readonly name: string;
  readonly image: string;
  readonly command: readonly string[];
  readonly args: readonly string[];
  readonly env?: readonly Variable[];
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
}

export interface Container extends InitContainer {
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly lifecycle: { readonly preStop: { readonly exec: { readonly command: readonly string[] } } };
  readonly resources: { readonly requests: Quantities; readonly limits: Quantities };
}

type Quantities = Readonly<Partial<Record<'cpu' | 'memory', string>>>;

export interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: {
    readonly fieldRef?: { readonly fieldPath: string };
    readonly configMapKeyRef?: { readonly name: string; readonly key: string };
    readonly secretKeyRef?: object;
  };
}

const execute = promisify(execFile);

/** Returns the manifests that `kubectl apply -k` would send. Requires no server. */
export async function render(kustomization: string): Promise<readonly Manifest[]> {
  return toObjects(await renderText(kustomization));
}

export async function renderText(kustomization: string): Promise<string> {
  const { stdout } = await execute('kubectl', ['kustomize', kustomization], { cwd: repository });
  return stdout;
}

/** Renders a user's kustomization of the namespace `naru`: an overlay, with these components. */
export async function renderOwn(overlay: string, components: readonly string[]): Promise<readonly Manifest[]> {
  const folder = mkdtempSync(join(tmpdir(), 'naru-kustomization-'));
  const pathOf = (path: string): string => relative(folder, join(repository, 'deploy/k8s', path));
  const kustomization = {
    namespace: 'naru',
    resources: [pathOf(`overlays/${overlay}`)],
    components: components.map((name) => pathOf(`components/${name}`)),
    configMapGenerator: [
      { name: 'naru-outside', literals: ['domain=logs.example.com'] },
      { name: 'naru-restore', literals: ['arguments=s3://bucket'] },
    ],
  };
  try {
    writeFileSync(join(folder, 'kustomization.yaml'), JSON.stringify(kustomization));
    return await render(folder);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Parses YAML with kubectl. The empty patch only serves to make kubectl print JSON without a server. */
export async function toObjects(yaml: string): Promise<readonly Manifest[]> {
  const converting = execute('kubectl', ['patch', '--local', '--type=merge', '--patch={}', '--output=json', '-f', '-']);
  converting.child.stdin?.end(yaml);
  const { stdout } = await converting;
  return stdout.split(/^(?=\{$)/m).map((text) => JSON.parse(text));
}

/** Returns the manifests of one kind. */
export function ofKind<M extends Manifest>(manifests: readonly Manifest[], kind: string): readonly M[] {
  return manifests.filter((manifest): manifest is M => manifest.kind === kind);
}

/** Whether a selector matches a pod with these labels. */
export function selects(selector: Labels, labels: Labels): boolean {
  return Object.entries(selector).every(([key, value]) => labels[key] === value);
}
