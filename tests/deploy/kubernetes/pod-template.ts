import {
  type ConfigMap,
  type Container,
  type InitContainer,
  type Labels,
  type Manifest,
  ofKind,
  type StatefulSet,
  type Variable,
} from './manifests.ts';

/** The template of a pod with its variables expanded, from which the rules read the settings of a node. */
export interface Pod {
  readonly name: string;
  readonly namespace: string;
  readonly labels: Labels;
  readonly container: Container;
  readonly command: readonly string[];
  readonly environment: Environment;
  /** Contents of the files below each mount path. */
  readonly files: Readonly<Record<string, Files>>;
}

interface Process {
  readonly command: readonly string[];
  readonly environment: Environment;
}

type Files = Readonly<Record<string, string>>;

type Environment = Readonly<Record<string, string>>;

/** All pods of a StatefulSet. `zoneOf` returns the zone in which a pod has been placed. */
export function podsOf(
  set: StatefulSet,
  manifests: readonly Manifest[],
  zoneOf: (number: number) => string,
): readonly Pod[] {
  const { ordinals = { start: 0 }, replicas } = set.spec;
  return Array.from({ length: replicas }, (_, i) => podOf(set, manifests, { number: ordinals.start + i, zoneOf }));
}

interface Place {
  readonly number: number;
  readonly zoneOf: (number: number) => string;
}

function podOf(set: StatefulSet, manifests: readonly Manifest[], { number, zoneOf }: Place): Pod {
  const { metadata, spec } = set.spec.template;
  const [container] = spec.containers;
  const identity = {
    name: `${set.metadata.name}-${number}`,
    namespace: set.metadata.namespace ?? 'default',
    // The labels that Kubernetes adds.
    labels: {
      ...metadata.labels,
      'apps.kubernetes.io/pod-index': String(number),
      'topology.kubernetes.io/zone': zoneOf(number),
    },
  };
  const maps = new Map(ofKind<ConfigMap>(manifests, 'ConfigMap').map((map) => [map.metadata.name, map.data]));
  const mounts = container.volumeMounts.flatMap(({ name, mountPath }) => {
    const volume = spec.volumes.find((each) => each.name === name);
    const files = maps.get(volume?.configMap?.name ?? '');
    return files === undefined ? [] : [[mountPath, files] as const];
  });
  return { ...identity, container, ...processOf(container, identity, maps), files: Object.fromEntries(mounts) };
}

function processOf(container: InitContainer, pod: Identity, maps: ReadonlyMap<string, Files>): Process {
  const environment: Record<string, string> = {};
  for (const variable of container.env ?? [])
    environment[variable.name] = environmentValue(variable, pod, environment, maps);
  const command = [...container.command, ...container.args].map((text) => expand(text, environment));
  return { command, environment };
}

type Identity = Pick<Pod, 'name' | 'namespace' | 'labels'>;

function environmentValue(
  { name, value, valueFrom }: Variable,
  pod: Identity,
  earlier: Readonly<Record<string, string>>,
  maps: ReadonlyMap<string, Files>,
): string {
  if (value !== undefined) return expand(value, earlier);
  const path = valueFrom?.fieldRef?.fieldPath;
  if (path === 'metadata.name') return pod.name;
  if (path === 'metadata.namespace') return pod.namespace;
  // The pods with the same ordinal share a machine.
  if (path === 'spec.nodeName') return `machine-${pod.labels['apps.kubernetes.io/pod-index']}`;
  const label = /^metadata\.labels\['(.+)'\]$/.exec(path ?? '')?.[1];
  if (label !== undefined) return pod.labels[label] ?? '';
  const { name: map = '', key = '' } = valueFrom?.configMapKeyRef ?? {};
  const found = maps.get(map)?.[key];
  if (found === undefined) throw new Error(`the variable ${name} has no value: ${JSON.stringify(valueFrom)}`);
  return found;
}

/** Expands `$(NAME)` and `$$`. As in Kubernetes, a reference to an undefined variable is left unchanged. */
function expand(text: string, values: Readonly<Record<string, string>>): string {
  return text.replace(/\$\$|\$\(([A-Za-z_]\w*)\)/g, (reference, name: string | undefined) =>
    name === undefined ? '$' : (values[name] ?? reference),
  );
}
