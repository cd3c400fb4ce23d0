import { existsSync, readFileSync } from 'node:fs';
import nodeModule from 'node:module';
import { extname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { ConnectError } from '../api/errors.ts';
import { messageOf } from './secrets.ts';

const fileName = /\.[cm]?[jt]s$/;
const packageName = /^((?:@[\w.-]+\/)?\w[\w.-]*)((?:\/\w[\w.-]*)*)$/;

/** Whether the name of a plugin is a file or `package#export`, and not the name of a built-in plugin. */
export function isUserCode(name: string): boolean {
  return /[#/]/.test(name) || fileName.test(name);
}

/**
 * Imports `FILE`, `FILE#export` or `package#export` from one of the directories. Without the name of an export, returns
 * the default export or the only export that `fits`.
 */
export async function loadUserCode(
  name: string,
  directories: readonly string[],
  fits: (exported: unknown) => boolean,
): Promise<unknown> {
  const [specifier = '', exportName = ''] = name.split('#');
  const path = directories.map((directory) => locate(specifier, directory)).find((found) => found !== undefined);
  if (path === undefined) {
    const fix = isFile(specifier) ? 'move the file there' : `run "npm install ${specifier}" there`;
    const searched = directories.join(', ');
    throw new ConnectError(`${specifier} is not in the worker's plugin.path (${searched}): ${fix}, or extend the path`);
  }
  const loaded = await importFile(path);
  // The exports of a CommonJS module are the properties of its default export.
  const exported: Record<string, unknown> = fits(loaded.default)
    ? loaded
    : { ...(loaded.default as object), ...loaded };
  const candidates = Object.keys(exported).filter((key) => fits(exported[key]));
  const chosen = exportName || (candidates.length === 1 ? (candidates[0] as string) : 'default');
  if (candidates.includes(chosen)) return exported[chosen];
  if (candidates.length === 0) return undefined;
  throw new ConnectError(`write one of ${candidates.map((key) => `${specifier}#${key}`).join(', ')}`);
}

function isFile(specifier: string): boolean {
  return specifier.startsWith('.') || isAbsolute(specifier) || fileName.test(specifier);
}

function locate(specifier: string, directory: string): string | undefined {
  if (isFile(specifier)) {
    const path = resolve(directory, specifier);
    const [first = ''] = relative(directory, path).split(sep);
    if (first !== '..' && !first.endsWith(':') && existsSync(path)) return path;
  }
  const [, name, subpath] = packageName.exec(specifier) ?? [];
  if (name === undefined || nodeModule.isBuiltin(name)) return undefined;
  const manifest = join(directory, 'node_modules', name, 'package.json');
  if (!existsSync(manifest)) return undefined;
  // `require.resolve` does not find the entry of a package that can only be imported.
  const { exports } = JSON.parse(readFileSync(manifest, 'utf8'));
  let entry = exports?.[`.${subpath}`] ?? (subpath === '' ? exports : undefined);
  while (typeof entry === 'object' && entry !== null) entry = entry.node ?? entry.import ?? entry.default;
  if (typeof entry === 'string') return join(manifest, '..', entry);
  return nodeModule.createRequire(join(directory, 'worker.js')).resolve(specifier);
}

async function importFile(path: string): Promise<Record<string, unknown>> {
  const hooks = await provideInterface();
  try {
    return await import(pathToFileURL(path).href);
  } catch (cause) {
    const missing = /^Cannot find package '([^']+)'/.exec(messageOf(cause))?.[1];
    let reason = messageOf(cause);
    if (missing !== undefined)
      reason = `the package ${missing} is not installed: run "npm install ${missing}" beside it`;
    else if ((cause as { code?: unknown })?.code === 'ERR_UNKNOWN_FILE_EXTENSION' && extname(path).endsWith('ts')) {
      reason = 'TypeScript needs Node 22.18 or later: upgrade Node, or compile the file';
    }
    throw new ConnectError(`${path} cannot be loaded: ${reason}`, { cause });
  } finally {
    hooks?.deregister();
  }
}

/**
 * Resolves `naru/connect` to the worker's own copy, so that a single file needs no installation and its classes are
 * those of the worker. Node 20 has no such hooks, and resolves the name as usual.
 */
async function provideInterface(): Promise<{ deregister(): void } | undefined> {
  const api = await import('../index.ts');
  Reflect.set(globalThis, Symbol.for('naru/connect'), api);
  const source = `export const { ${Object.keys(api).join(', ')} } = globalThis[Symbol.for('naru/connect')];`;
  const url = `data:text/javascript,${encodeURIComponent(source)}`;
  return nodeModule.registerHooks?.({
    resolve: (specifier, context, next) => {
      if (/^@?naru\/connect$/.test(specifier) && [...context.conditions].includes('import'))
        return { url, shortCircuit: true };
      const found = next(specifier, context);
      // TypeScript is written with `import` even below a package.json of the type commonjs, which `npm init` creates.
      return found.url.endsWith('.ts') ? { ...found, format: 'module-typescript' } : found;
    },
  });
}
