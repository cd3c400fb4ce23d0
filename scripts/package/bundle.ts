import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { isAbsolute, join } from 'node:path';
import { type OutputChunk, type Plugin, rolldown } from 'rolldown';
import { consolePage } from './console-page.ts';
import { isLazyBuiltIn, lazyBuiltIns } from './lazy-built-ins.ts';
import { bundleName, isInstalledWith, type Manifest, readManifest, root } from './manifest.ts';
import { isOptionalPeer, optionalPeers } from './optional-peers.ts';
import { workerProgram } from './worker-program.ts';

/** The oldest Node version that the published packages support. */
const target = 'node20';

/** Besides the workspace packages, a bundle contains these small JavaScript packages without dependencies. */
export const bundledPackages = ['@bufbuild/protobuf', '@exodus/bytes', 'croner', 'fzstd', 'jose', 'preact', 'uplot'];

const realTime = join(root, 'packages/runtime/src/node/real-time.ts');
/** The globals that sources use without the runtime, and that an application's tests may fake. */
const unfakedGlobals: Record<string, [module: string, name: string]> = {
  queueMicrotask: [realTime, 'queueMicrotask'],
  'process.nextTick': [realTime, 'nextTick'],
  'performance.now': [realTime, 'monotonicMs'],
};

export interface Bundling {
  /** The service's folder. */
  readonly service: string;
  /** Subpath → source file. */
  readonly sources: Readonly<Record<string, string>>;
  readonly dist: string;
  /** A program needs no CommonJS: it is never loaded with `require`. */
  readonly formats: readonly ('es' | 'cjs')[];
  /** Manifest of the package that the bundle is installed with. */
  readonly manifest: Manifest;
  /** The commit that the program prints with its version. */
  readonly commit?: string;
  /** Only Node loads a program. A library must keep plain imports for the bundlers of applications. */
  readonly isProgram?: boolean;
}

/** Writes each source as an ES module (`.js`) and as CommonJS (`.cjs`). */
export async function writeBundles(bundling: Bundling): Promise<void> {
  const { service, sources, dist, formats, manifest, commit, isProgram = false } = bundling;
  const hasOptionalFormats = manifest.name === '@naru/schema-registry';
  const isLeftToPlugin = (id: string): boolean =>
    (isProgram && isLazyBuiltIn(id)) || (hasOptionalFormats && isOptionalPeer(manifest, id));
  const pageInputs: string[] = [];
  const bundle = await rolldown({
    cwd: service,
    input: Object.fromEntries(Object.entries(sources).map(([subpath, source]) => [bundleName(subpath), source])),
    platform: 'node',
    external: (id) => !isLeftToPlugin(id) && (isInstalledWith(manifest, id) || isExternal(id)),
    plugins: [
      versionOnly(commit),
      consolePage((path) => pageInputs.push(path)),
      workerProgram({ external: isExternal, transform: { target } }),
      isProgram && lazyBuiltIns(),
      hasOptionalFormats && optionalPeers(manifest),
    ],
    transform: { target, ...(!isProgram && { inject: unfakedGlobals }) },
    // Loading a Naru module has no side effects, except for the entry points of programs.
    treeshake: { moduleSideEffects: false },
    onLog: (_level, log) => {
      throw new Error(log.message);
    },
  });
  try {
    const chunks: OutputChunk[] = [];
    for (const format of formats) {
      const extension = format === 'es' ? 'js' : 'cjs';
      const { output } = await bundle.write({
        dir: dist,
        format,
        // Errors are recognised by the name of their class, and a bundle renames classes that have the same name.
        keepNames: true,
        // V8 keeps the text of every module in memory, and one character beyond ASCII would double its size.
        ...(isProgram && { charset: 'ascii', comments: { annotation: false, jsdoc: false } }),
        // Jest runs CommonJS, in which it does not support import().
        dynamicImportInCjs: false,
        entryFileNames: `[name].${extension}`,
        chunkFileNames: `${hasOptionalFormats ? '' : 'shared/'}[name].${extension}`,
      });
      chunks.push(...output.filter((part) => part.type === 'chunk'));
    }
    checkImports(manifest, chunks);
    writeFileSync(join(dist, 'NOTICE.txt'), noticesOf([...chunks.flatMap((chunk) => chunk.moduleIds), ...pageInputs]));
  } finally {
    await bundle.close();
  }
}

/** The sources import the repository's manifest for the version. This plugin omits the other fields from the bundle. */
function versionOnly(commit: string | undefined): Plugin {
  const path = join(root, 'package.json');
  return {
    name: 'version-only',
    load: (id) => (id === path ? JSON.stringify({ version: readManifest(root).version, commit }) : null),
  };
}

export function isExternal(id: string): boolean {
  if (id.startsWith('.') || isAbsolute(id) || id.startsWith('\0')) return false;
  return isBuiltin(id) || !['@naru', ...bundledPackages].some((name) => id.startsWith(`${name}/`) || id === name);
}

/**
 * Every package that a bundle imports must be installed with the bundle. This includes lazily imported packages,
 * because the bundler of an application resolves all imports.
 */
function checkImports(manifest: Manifest, chunks: readonly OutputChunk[]): void {
  const own = new Set(chunks.map((chunk) => chunk.fileName));
  for (const imported of chunks.flatMap((chunk) => [...chunk.imports, ...chunk.dynamicImports])) {
    if (own.has(imported) || imported.startsWith('./') || isBuiltin(imported)) continue;
    if (!isInstalledWith(manifest, imported))
      throw new Error(`${manifest.name} imports ${imported}: add it to its dependencies`);
  }
}

/**
 * Returns the copyright notices of the third-party packages in the bundle: the comment at the top of their code, or
 * otherwise their licence.
 */
function noticesOf(moduleIds: readonly string[]): string {
  const notices = new Map<string, Set<string>>();
  for (const id of moduleIds) {
    const [, directory, name] = /^(.*\/node_modules\/((?:@[^/]+\/)?[^/]+))\//.exec(id) ?? [];
    if (directory === undefined || name === undefined) continue;
    const header = /^(?:\s*\/\/.*\n)+/.exec(readFileSync(id, 'utf8'))?.[0] ?? '';
    const licence = ['LICENSE', 'LICENSE.md'].map((file) => join(directory, file)).find((path) => existsSync(path));
    const notice = /copyright/i.test(header)
      ? header.replace(/^\s*\/\/ ?/gm, '')
      : licence === undefined
        ? ''
        : readFileSync(licence, 'utf8');
    if (notice !== '') notices.set(name, (notices.get(name) ?? new Set()).add(notice));
  }
  return [...notices]
    .map(([name, texts]) => `Parts of this package come from ${name}:\n\n${[...texts].join('\n---\n\n')}`)
    .join('\n\n');
}
