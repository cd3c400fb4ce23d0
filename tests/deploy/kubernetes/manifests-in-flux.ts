/** With `postBuild`, Flux replaces `${NAME}` in every object that is not exempt, and fails on what is no variable. */
import { globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isInstalled, run } from '../../harness/processes.ts';
import type { Results } from '../part.ts';
import { type Manifest, render, renderOwn, repository, toObjects } from './manifests.ts';

const exemption = 'kustomize.toolkit.fluxcd.io/substitute';

/** Every shipped kustomization, and every component on an overlay that accepts it. */
async function* everyKustomization(): AsyncGenerator<[name: string, manifests: readonly Manifest[]]> {
  for (const file of globSync('**/kustomization.yaml', { cwd: join(repository, 'deploy/k8s') }).sort()) {
    const name = dirname(file);
    const component = /^components\/(.*)/.exec(name)?.[1];
    if (component === undefined) yield [name, await render(`deploy/k8s/${name}`)];
    else
      yield [name, await renderOwn(/^(secured|to-tls)/.test(component) ? 'staging-plaintext' : 'staging', [component])];
  }
}

export async function checkFlux(results: Results): Promise<void> {
  const hasFlux = await isInstalled('flux');
  if (!hasFlux) results.skip("Flux's own substitution", 'flux is not installed (conda-forge package flux)');
  for await (const [name, manifests] of everyKustomization()) {
    const problems = manifests.flatMap(problemsOf);
    if (hasFlux) problems.push(...(await changesByFlux(manifests)));
    results.check(`${name}: Flux's variables leave the objects intact`, problems.length === 0, problems.join('; '));
  }
}

function isExempt({ metadata }: Manifest): boolean {
  return metadata.annotations?.[exemption] === 'disabled';
}

function problemsOf(manifest: Manifest): string[] {
  const { kind, metadata } = manifest;
  // Users put their variables into the other objects, such as the tag of an image.
  if (isExempt(manifest)) return kind === 'ConfigMap' ? [] : [`${kind} ${metadata.name} accepts no variables`];
  return asUsed(manifest, '').includes('${') ? [`${kind} ${metadata.name} has an unprotected \${`] : [];
}

/** The kubelet reads `$$` in the arguments of a container as `$`. */
function asUsed(manifest: Manifest, dollar = '$'): string {
  const unescaped = (argument: string): string => argument.replaceAll('$$', () => dollar);
  return JSON.stringify(manifest, (key, value) => (key === 'args' ? value.map(unescaped) : value));
}

/** The dry run needs no server. */
async function changesByFlux(manifests: readonly Manifest[]): Promise<string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'naru-flux-'));
  const write = (name: string, ...objects: readonly object[]): void =>
    writeFileSync(join(folder, name), objects.map((each) => JSON.stringify(each)).join('\n---\n'));
  try {
    write('objects.yaml', ...manifests);
    write('kustomization.yaml', { resources: ['objects.yaml'] });
    write('flux.yaml', {
      apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
      kind: 'Kustomization',
      metadata: { name: 'naru', namespace: 'flux-system' },
      spec: { path: '.', sourceRef: { kind: 'GitRepository', name: 'own' }, postBuild: { substitute: { own: 'x' } } },
    });
    const paths = ['--path', folder, '--kustomization-file', join(folder, 'flux.yaml')];
    const flags = ['--dry-run', '--strict-substitute', '--kubeconfig=/dev/null'];
    const { status, stdout, stderr } = await run('flux', ['build', 'kustomization', 'naru', ...paths, ...flags]);
    if (status !== 0) return [stderr.trim()];
    const built = (await toObjects(stdout)).map(withoutLabels);
    return manifests
      .filter((manifest) => !built.some((each) => isDeepStrictEqual(each, withoutLabels(manifest))))
      .map(({ kind, metadata }) => `Flux changes ${kind} ${metadata.name}`);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Flux adds labels of its own. */
function withoutLabels(manifest: Manifest): unknown {
  return JSON.parse(asUsed({ ...manifest, metadata: { ...manifest.metadata, labels: {} } }));
}
