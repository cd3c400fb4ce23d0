import { limits } from './limits.ts';

/**
 * Returns the reason why the path is invalid, or undefined. A path must be absolute and must not have empty, `.` or
 * `..` components, a trailing slash, or control or private-use characters. It must be well-formed Unicode, so that its
 * bytes decode to the same string on every node.
 */
export function pathProblem(path: string): string | undefined {
  if (path === '/') return undefined;
  if (!path.startsWith('/')) return `path '${shown(path)}' must start with /`;
  if (path.length > limits.pathLengthMax)
    return `path is longer than ${limits.pathLengthMax} characters (pathLengthMax)`;
  if (path.endsWith('/')) return `path '${shown(path)}' must not end with /`;
  if (path.includes('//')) return `path '${shown(path)}' has an empty component`;
  if (relativeComponent.test(path)) return `path '${shown(path)}' has a relative component`;
  if (forbidden.test(path) || !path.isWellFormed()) return `path '${shown(path)}' has a forbidden character`;
  return undefined;
}

/** Like `pathProblem`, but the name of a sequential znode may consist of the counter alone: `/queue/`. */
export function createPathProblem(path: string, sequential: boolean): string | undefined {
  if (path === '/') return sequential ? undefined : 'the root always exists';
  return sequential && path.endsWith('/') && !path.endsWith('//') ? pathProblem(path.slice(0, -1)) : pathProblem(path);
}

/** `/a/b` → `/a`, `/a` → `/`. */
export function parentOf(path: string): string {
  const slash = path.lastIndexOf('/');
  return slash <= 0 ? '/' : path.slice(0, slash);
}

/** `/a/b` → `b`. */
export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

export function childPath(parent: string, name: string): string {
  return parent === '/' ? `/${name}` : `${parent}/${name}`;
}

/** True for the ancestor itself and everything below it. */
export function isWithin(path: string, ancestor: string): boolean {
  return (
    ancestor === '/' ||
    path === ancestor ||
    (path.startsWith(ancestor) && path.charCodeAt(ancestor.length) === slashCode)
  );
}

const slashCode = 0x2f;
const relativeComponent = /\/\.{1,2}(\/|$)/;
// biome-ignore lint/suspicious/noControlCharactersInRegex: the expression rejects control characters
const forbidden = /[\u0000-\u001f\u007f-\u009f\ue000-\uf8ff\ufff0-\uffff]/;

function shown(path: string): string {
  return path.length <= 80 ? path : `${path.slice(0, 80)}…`;
}
