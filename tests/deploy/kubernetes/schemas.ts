import type { Manifest } from './manifests.ts';

/** The packages with the schemas of API groups that are not part of Kubernetes. */
const packages: Readonly<Record<string, string>> = {
  'monitoring.coreos.com': '@kubernetes-models/prometheus-operator',
};

interface Model {
  readonly prototype: { validate(this: object): void };
}

/**
 * Checks a manifest against the published schema of its kind: wrong types, and fields that do not exist. Returns one
 * line for each problem.
 */
export async function schemaProblems(manifest: Manifest): Promise<readonly string[]> {
  const name = `${manifest.kind} ${manifest.metadata.name}`;
  const model = await modelOf(manifest);
  const watched = watchReads(manifest, '');
  try {
    model.prototype.validate.call(watched.value);
  } catch (error) {
    return [`${name}: ${(error as Error).message}`];
  }
  return watched.unread().map((path) => `${name}: there is no field ${path}`);
}

async function modelOf({ apiVersion, kind }: Manifest): Promise<Model> {
  const group = apiVersion.split('/')[0] as string;
  const models = await import(`${packages[group] ?? 'kubernetes-models'}/${apiVersion}/${kind}`);
  return models[kind];
}

interface Watched<T> {
  readonly value: T;
  /** Returns the paths of the fields that were not read. */
  unread(): readonly string[];
}

/** The schemas accept unknown fields but read only known fields, so unknown fields are found by tracking reads. */
function watchReads<T extends object>(value: T, path: string): Watched<T> {
  const inner = new Map<PropertyKey, Watched<object>>();
  const read = new Set<PropertyKey>();
  const watched = new Proxy(value, {
    get: (target, key) => {
      read.add(key);
      const field: unknown = Reflect.get(target, key);
      if (typeof field !== 'object' || field === null || !Object.hasOwn(target, key)) return field;
      if (!inner.has(key)) inner.set(key, watchReads(field, `${path}.${String(key)}`));
      return inner.get(key)?.value;
    },
  });
  const unread = (): string[] => {
    const own = Object.keys(value).filter((key) => !read.has(key));
    return [...own.map((key) => `${path}.${key}`), ...[...inner.values()].flatMap((each) => each.unread())];
  };
  return { value: watched, unread };
}
