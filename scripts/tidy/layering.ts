import { readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { ambientAllowed, ambientCalls, type Layer, layers, pureEntries, pureNodeModules } from './layers.ts';
import { ungatedRemovals } from './removals.ts';
import { importsOf, type Source } from './repository.ts';

const root = join(import.meta.dirname, '../..');

/** Imports, ambient calls and removals that the layer of a file does not allow. */
export function layering(source: Source): string[] {
  const { path } = source;
  if (/^(tests|bench)\//.test(path)) return testLayering(source);
  if (!/^(packages|services)\//.test(path) || /\.test\.ts$|\/(contracts|testing)\//.test(path)) return [];
  const layer = layerOf(path);
  if (layer === undefined) return [`${path}: no layer in scripts/tidy/layers.ts contains it: add its folder there`];
  const imports = importsOf(source).flatMap((imported) => {
    const reason = layer.drivers?.includes(imported) ? undefined : refusal(path, imported, layer);
    return reason === undefined ? [] : [`${path}: may not import ${imported}: ${reason}`];
  });
  return [...imports, ...ambientUses(source), ...ungatedRemovals(source)];
}

/** Benchmarks may use the harness and the servers of Connect's tests. The harness depends on neither. */
function testLayering(source: Source): string[] {
  const { path } = source;
  const forbidden = /^(bench|tests\/harness)\//.test(path) ? ['tests/', 'bench/'] : ['bench/'];
  const allowed = path.startsWith('bench/') ? ['tests/harness/', 'tests/connect/', 'bench/'] : ['tests/harness/'];
  return importsOf(source).flatMap((imported) => {
    const isIn = (folder: string): boolean => join(dirname(path), imported).startsWith(folder);
    if (!imported.startsWith('.') || !forbidden.some(isIn) || allowed.some(isIn)) return [];
    return [`${path}: may not import ${imported}: move the shared code to tests/harness`];
  });
}

function ambientUses({ path, lines }: Source): string[] {
  if (ambientAllowed.some((folder) => path.startsWith(folder))) return [];
  return lines.flatMap((line, i) => {
    const code = line.replace(/\/\/.*$|^\s*\*.*$|^\s*\/\*.*$/, '');
    const call = ambientCalls.exec(code)?.[0];
    return call === undefined ? [] : [`${path}:${i + 1}: ${call} is ambient: use the runtime instead`];
  });
}

interface FolderLayer extends Layer {
  readonly folder: string;
}

function layerOf(path: string): FolderLayer | undefined {
  for (let folder = path; folder !== '.'; folder = dirname(folder)) {
    const layer = layers[folder];
    if (layer !== undefined) return { folder, ...layer };
  }
  return undefined;
}

/** Returns the reason why the import is not allowed, or undefined if it is allowed. */
function refusal(path: string, imported: string, layer: FolderLayer): string | undefined {
  const { folder, packages, node } = layer;
  if (imported.startsWith('node:')) {
    const isAllowed = pureNodeModules.includes(imported) || node === 'anything' || node?.includes(imported);
    return isAllowed ? undefined : `${folder} may not use it`;
  }
  if (imported.startsWith('@naru/')) {
    if (pureEntries.includes(imported) || packages.includes(imported.split('/')[1] as string)) return undefined;
    return `${folder} may import ${packages.join(', ') || 'no package'}`;
  }
  return imported.startsWith('.') ? siblingRefusal(path, imported, layer) : dependencyRefusal(path, imported);
}

function siblingRefusal(path: string, imported: string, { folder, within }: FolderLayer): string | undefined {
  const target = join(dirname(path), imported);
  // The root manifest is the only source of the version.
  if (target === 'package.json') return undefined;
  const isInside = !relative(folder, target).startsWith('..');
  if (isInside && (within === 'anything' || layerOf(target)?.folder === folder)) return undefined;
  const source = `${path.split('/').slice(0, 3).join('/')}/`;
  if (!target.startsWith(source)) return 'it is in another package: import it by name';
  if (within === 'anything') return undefined;
  const place = target.slice(source.length);
  if (within?.includes('.') && `${layerOf(target)?.folder}/` === source) return undefined;
  if (within?.some((allowed) => place === allowed || place.startsWith(`${allowed}/`))) return undefined;
  return `${folder} may import ${within?.join(', ') ?? 'none of its siblings'}`;
}

function dependencyRefusal(path: string, imported: string): string | undefined {
  const owner = path.split('/').slice(0, 2).join('/');
  const manifest = JSON.parse(readFileSync(join(root, owner, 'package.json'), 'utf8'));
  const name = imported
    .split('/')
    .slice(0, imported.startsWith('@') ? 2 : 1)
    .join('/');
  const declared = { ...manifest.dependencies, ...manifest.optionalDependencies, ...manifest.peerDependencies };
  return declared[name] === undefined ? `it is not a dependency of ${manifest.name}` : undefined;
}
