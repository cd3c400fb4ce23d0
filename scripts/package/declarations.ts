import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { DeclarationFile, type Origin } from './declaration-file.ts';
import { bundleName, isInstalledWith, type Manifest, readManifest, root, sourcesOf } from './manifest.ts';

/**
 * Writes the type declarations of a service into `dist`: the exports of its entries, and all types that they refer to,
 * including types from unpublished workspace packages. `sources` maps each subpath to its source file. Each entry has a
 * `.d.ts` for its ES module and a `.d.cts` for its CommonJS module, because TypeScript does not allow `require` of a
 * module with ES module declarations.
 *
 * rolldown-plugin-dts is not used because every version that supports TypeScript 7 requires Node 22, so `npm install`
 * would print warnings on Node 20.
 */
export function writeDeclarations(
  service: string,
  sources: Readonly<Record<string, string>>,
  dist: string,
  manifest: Manifest,
): void {
  const reach = new Reach(emittedDeclarations(), manifest);
  const entries = Object.entries(sources).map(([subpath, source]) => {
    return { name: bundleName(subpath), source: join(relative(root, service), source) };
  });
  for (const { source } of entries) reach.everythingOf(source);
  const files = [...reach.written()];
  for (const { folder, extension, type } of kinds) {
    for (const [source, text] of files) write(join(dist, folder, declarationOf(source)), text);
    write(join(dist, folder, 'package.json'), `{ "type": "${type}" }\n`);
    for (const { name, source } of entries) {
      const declarations = `./${join(folder, source).replace(/\.ts$/, '.js')}`;
      write(join(dist, `${name}${extension}`), `${environment}export * from '${declarations}';\n`);
    }
  }
}

let emitted = process.env.NARU_DECLARATIONS;

/**
 * Returns the folder with the compiler's output, which is the same for all packages. A caller that packs several of
 * them from the same sources names a new folder in `NARU_DECLARATIONS`, so that the compiler runs only once.
 */
function emittedDeclarations(): string {
  if (emitted === undefined) {
    const parent = mkdtempSync(join(root, 'node_modules', '.declarations-'));
    process.once('exit', () => rmSync(parent, { recursive: true }));
    emitted = join(parent, 'emitted');
  }
  if (!existsSync(emitted)) emit(emitted);
  return emitted;
}

const kinds = [
  { folder: 'types', extension: '.d.ts', type: 'module' },
  { folder: 'types-commonjs', extension: '.d.cts', type: 'commonjs' },
] as const;

/** The declarations need Node's types and `ErrorOptions`, which a project may not have enabled. */
const environment = '/// <reference types="node" />\n/// <reference lib="es2022.error" />\n';

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

/**
 * The compiler cannot write declarations for files with certain inferred types. These errors are ignored, because most
 * files are not part of the API. If the declarations of such a file are needed, reading them fails with the name of the
 * file.
 */
const undeclarable = /: error TS4\d{3}: /;

/**
 * Runs the compiler. Its project lists the sources of all workspace packages that the libraries use, because it writes
 * no declarations for files that it reaches only through a package name. The `lib` matches the oldest Node in
 * `engines`. `npm run check` checks the same sources against that `lib`, so the types are not checked again here.
 */
function emit(outDir: string): void {
  const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  const project = join(root, 'services/testing/tsconfig.published.json');
  const emission = [
    '--noCheck',
    // Each further checker would infer the same types again.
    '--checkers',
    '1',
    '--noEmit',
    'false',
    '--declaration',
    '--emitDeclarationOnly',
    '--rootDir',
    root,
    '--outDir',
    outDir,
  ];
  const { stdout, stderr } = spawnSync(process.execPath, [compiler, '-p', project, ...emission], { encoding: 'utf8' });
  const errors = `${stdout}${stderr}`.split('\n').filter((line) => line !== '' && !undeclarable.test(line));
  if (errors.length > 0) throw new Error(errors.join('\n'));
}

/**
 * Finds the required declarations by following names from file to file. A file is identified by the path of its source,
 * relative to the root.
 */
class Reach {
  readonly #emitted: string;
  readonly #manifest: Manifest;
  readonly #files = new Map<string, DeclarationFile>();

  constructor(emitted: string, manifest: Manifest) {
    this.#emitted = emitted;
    this.#manifest = manifest;
  }

  /** Adds everything that the file exports, re-exports included. */
  everythingOf(source: string): void {
    const file = this.#file(source);
    if (file.isWhole) return;
    file.isWhole = true;
    for (const name of file.exportedNames) this.#need(source, name);
    for (const origin of file.reexports.values()) this.#follow(source, origin);
    for (const specifier of file.stars) this.#follow(source, { specifier, name: '*' });
  }

  /** The text of every file that is needed. Names are imported from the files that declare them. */
  *written(): Iterable<[source: string, text: string]> {
    for (const [source, file] of this.#files) {
      const text = file.write((origin) => this.#place(source, origin));
      if (text !== '') yield [source, text];
    }
  }

  #need(source: string, name: string): void {
    const file = this.#file(source);
    for (const origin of file.keep(name)) this.#follow(source, origin);
  }

  #follow(from: string, origin: Origin): void {
    const target = this.#bundled(origin.specifier, from);
    if (target === undefined) {
      this.#assertInstalled(from, origin.specifier);
      return;
    }
    if (origin.name === '*') {
      this.everythingOf(target);
      return;
    }
    const home = this.#home(target, origin.name);
    if (home === undefined) throw new Error(`${from}: ${target} does not export ${origin.name}`);
    if (home.name === '*') this.everythingOf(home.source);
    else this.#need(home.source, home.name);
  }

  /** The source file that a specifier names, unless its declarations come from another package. */
  #bundled(specifier: string, from: string): string | undefined {
    return isInstalledWith(this.#manifest, specifier) ? undefined : sourceOf(specifier, from);
  }

  #assertInstalled(from: string, specifier: string): void {
    if (isBuiltin(specifier) || isInstalledWith(this.#manifest, specifier)) return;
    throw new Error(
      `${from}: the published types would import ${specifier}, which users do not install; mark the constructor or property that leads to this file as @internal`,
    );
  }

  /** The file that declares a name which `source` exports. The name `*` means that file as a whole. */
  #home(source: string, name: string): { readonly source: string; readonly name: string } | undefined {
    const file = this.#file(source);
    if (file.declares(name)) return { source, name };
    const origin = file.reexports.get(name);
    if (origin !== undefined) {
      const target = sourceOf(origin.specifier, source) as string;
      return origin.name === '*' ? { source: target, name: '*' } : this.#home(target, origin.name);
    }
    for (const specifier of file.stars) {
      const home = this.#home(sourceOf(specifier, source) as string, name);
      if (home !== undefined) return home;
    }
    return undefined;
  }

  /** Returns the origin with the specifier that `from` must use to import the name directly from its declaring file. */
  #place(from: string, origin: Origin): Origin {
    const target = this.#bundled(origin.specifier, from);
    if (target === undefined) return origin;
    const home = origin.name === '*' ? { source: target, name: '*' } : this.#home(target, origin.name);
    if (home === undefined) throw new Error(`${from}: ${target} does not export ${origin.name}`);
    return { specifier: importPath(from, home.source), name: home.name };
  }

  #file(source: string): DeclarationFile {
    let file = this.#files.get(source);
    if (file === undefined) {
      file = new DeclarationFile(readFileSync(join(this.#emitted, declarationOf(source)), 'utf8'));
      this.#files.set(source, file);
    }
    return file;
  }
}

/** The source file that a specifier names; undefined when it is not in a workspace package. */
function sourceOf(specifier: string, importer: string): string | undefined {
  if (specifier.startsWith('.')) return join(dirname(importer), specifier);
  if (!specifier.startsWith('@naru/')) return undefined;
  const [scope, name, ...rest] = specifier.split('/');
  const folder = ['packages', 'services'].map((kind) => `${kind}/${name}`).find((path) => existsSync(join(root, path)));
  if (folder === undefined) throw new Error(`${importer}: there is no workspace ${scope}/${name}`);
  const subpath = ['.', ...rest].join('/');
  const source = sourcesOf(readManifest(join(root, folder)))[subpath];
  if (source === undefined) throw new Error(`${importer}: ${scope}/${name} has no export ${subpath}`);
  return join(folder, source);
}

function declarationOf(source: string): string {
  return source.replace(/\.ts$/, '.d.ts');
}

function importPath(from: string, to: string): string {
  const path = relative(dirname(from), to).replace(/\.ts$/, '.js');
  return path.startsWith('.') ? path : `./${path}`;
}
