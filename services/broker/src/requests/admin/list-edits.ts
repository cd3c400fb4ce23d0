import type { broker } from '@naru/rpc';

/** Returns the list after the edits. An item is not appended twice. */
export function editedList(name: string, current: string, { append, subtract }: broker.ListEdits): string {
  const removed = new Set(itemsOf(subtract[name]));
  return [...new Set([...itemsOf(current), ...itemsOf(append[name])])].filter((item) => !removed.has(item)).join(',');
}

/** Applies a change's edits to the current overrides, which may be newer than those that `set` was derived from. */
export function valuesToSet(
  { set, listEdits }: broker.ConfigAlteration,
  current: ReadonlyMap<string, string> | undefined,
): Map<string, string> {
  const values = new Map(Object.entries(set));
  if (listEdits === undefined) return values;
  for (const name of Object.keys({ ...listEdits.append, ...listEdits.subtract })) {
    const list = current?.get(name);
    if (list !== undefined) values.set(name, editedList(name, list, listEdits));
  }
  return values;
}

function itemsOf(text = ''): string[] {
  return text.split(',').flatMap((item) => item.trim() || []);
}
