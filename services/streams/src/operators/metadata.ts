const fallbacks = new WeakMap<object, Map<string, number>>();

/** The metadata of a task. For a task that has none, a map that lives as long as `owner`. */
export function metadataOf(context: object, owner: object): Map<string, number> {
  if ('metadata' in context) return context.metadata as Map<string, number>;
  if (!fallbacks.has(owner)) fallbacks.set(owner, new Map());
  return fallbacks.get(owner)!;
}
