import { dirname, join } from 'node:path';
import { importsOf, type Source } from './repository.ts';

/**
 * Reports files that import each other, directly or indirectly. Type imports and dynamic imports count, because a
 * reader must understand such files together. Imports by package name are not followed, because the layers of the
 * packages have no cycle.
 */
export function importCircles(sources: readonly Source[]): string[] {
  const imports = new Map(
    sources.map((source) => {
      const { path } = source;
      const relative = importsOf(source).filter((name) => name.startsWith('.'));
      return [path, relative.map((name) => join(dirname(path), name))];
    }),
  );
  return connectedGroups(imports).map((group) => {
    const [first = ''] = group.sort();
    const way = shortestCircle(imports, first).join(' → ');
    const others = group.length === 2 ? '' : `, ${group.length} files in all`;
    return `${first}: circle of imports (${way}${others}): move what both sides need into a file of its own`;
  });
}

/** Returns the groups of two or more files that all reach each other (Tarjan's strongly connected components). */
function connectedGroups(imports: ReadonlyMap<string, readonly string[]>): string[][] {
  const groups: string[][] = [];
  const order = new Map<string, number>();
  const path: string[] = [];
  const onPath = new Set<string>();
  /** Returns the earliest file on the path that `file` reaches. */
  const visit = (file: string): number => {
    const own = order.size;
    let earliest = own;
    order.set(file, own);
    path.push(file);
    onPath.add(file);
    for (const imported of imports.get(file) ?? []) {
      if (!order.has(imported)) earliest = Math.min(earliest, visit(imported));
      else if (onPath.has(imported)) earliest = Math.min(earliest, order.get(imported) as number);
    }
    if (earliest === own) {
      const group = path.splice(path.indexOf(file));
      for (const member of group) onPath.delete(member);
      if (group.length > 1) groups.push(group);
    }
    return earliest;
  };
  for (const file of imports.keys()) if (!order.has(file)) visit(file);
  return groups;
}

/** Finds the shortest path from `start` back to `start` by breadth-first search. */
function shortestCircle(imports: ReadonlyMap<string, readonly string[]>, start: string): string[] {
  const ways = [[start]];
  const seen = new Set<string>();
  for (const way of ways) {
    for (const imported of imports.get(way.at(-1) as string) ?? []) {
      if (imported === start) return [...way, start];
      if (seen.has(imported)) continue;
      seen.add(imported);
      ways.push([...way, imported]);
    }
  }
  return [];
}
