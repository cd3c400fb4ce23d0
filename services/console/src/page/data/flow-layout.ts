export type Edge = readonly [from: number, to: number];

export interface Place {
  column: number;
  row: number;
}

export interface Layout {
  readonly places: ReadonlyMap<number, Place>;
  /** The places that each edge passes, from left to right. The data of a reversed edge flows to the left. */
  readonly routes: readonly { readonly edge: Edge; readonly places: readonly Place[]; readonly isReversed: boolean }[];
  readonly columns: number;
  readonly rows: number;
}

/** A node, or the gap through which an edge crosses a column. */
interface Slot extends Place {
  readonly before: Slot[];
  readonly after: Slot[];
}

function reachable<Node>(starts: Iterable<Node>, next: (node: Node) => readonly Node[]): Set<Node> {
  const found = new Set(starts);
  for (const node of found) for (const other of next(node)) found.add(other);
  return found;
}

function neighbours(edges: readonly Edge[], side: 0 | 1): (node: number) => readonly number[] {
  const lists = new Map<number, number[]>();
  for (const edge of edges) if (!lists.get(edge[side])?.push(edge[1 - side]!)) lists.set(edge[side], [edge[1 - side]!]);
  return (node) => lists.get(node) ?? [];
}

/** The given nodes, with everything upstream and downstream of them. */
export function lineage(nodes: readonly number[], edges: readonly Edge[]): Set<number> {
  return new Set([...reachable(nodes, neighbours(edges, 0)), ...reachable(nodes, neighbours(edges, 1))]);
}

/** Draws a graph in columns, with each connected part below the previous one. */
export function layOut(nodes: readonly number[], all: readonly Edge[]): Layout {
  const places = new Map(nodes.map((node): [number, Slot] => [node, { column: 0, row: 0, before: [], after: [] }]));
  const edges = all.filter(([from, to]) => from !== to && places.has(from) && places.has(to));
  assignColumns(places, edges);
  const routes = edges.map((edge) => {
    const [left, right] = edge.map((node) => places.get(node)!).sort((a, b) => a.column - b.column) as [Slot, Slot];
    const slots = [left];
    for (let column = left.column + 1; column <= right.column; column++) {
      const slot = column === right.column ? right : { column, row: 0, before: [], after: [] };
      slot.before.push(slots.at(-1)!);
      slots.at(-1)!.after.push(slot);
      slots.push(slot);
    }
    return { edge, places: slots, isReversed: left !== places.get(edge[0]) };
  });
  const parts: Set<Slot>[] = [];
  for (const slot of places.values()) {
    if (!parts.some((part) => part.has(slot)))
      parts.push(reachable([slot], ({ before, after }) => [...before, ...after]));
  }
  const rows = parts.sort((a, b) => b.size - a.size).reduce((top, part) => assignRows([...part], top), 0);
  return { places, routes, rows, columns: Math.max(0, ...Array.from(places.values(), ({ column }) => column + 1)) };
}

/** A depth-first search orders the nodes so that only the edges that close a cycle point backward. */
function assignColumns(places: ReadonlyMap<number, Slot>, edges: readonly Edge[]): void {
  const [targets, sources] = [neighbours(edges, 0), neighbours(edges, 1)];
  const seen = new Set<number>();
  const order: number[] = [];
  const visit = (node: number): void => {
    if (seen.has(node)) return;
    seen.add(node);
    targets(node).forEach(visit);
    order.unshift(node);
  };
  const origins = [...places.keys()].filter((node) => sources(node).length === 0);
  [...origins, ...places.keys()].forEach(visit);
  const columnOf = (node: number): number => places.get(node)!.column;
  for (const node of order) {
    const earlier = sources(node).filter((source) => !seen.has(source));
    places.get(node)!.column = Math.max(-1, ...earlier.map(columnOf)) + 1;
    seen.delete(node);
  }
  for (const node of origins)
    if (targets(node).length > 0) places.get(node)!.column = Math.min(...targets(node).map(columnOf)) - 1;
}

/** Moves each slot toward the mean row of its neighbours. Returns the first row below the slots. */
function assignRows(slots: readonly Slot[], top: number): number {
  const columns: Slot[][] = [];
  for (const slot of slots) {
    columns[slot.column] ??= [];
    slot.row = columns[slot.column]!.push(slot);
  }
  const mean = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0) / values.length;
  for (const side of ['before', 'after', 'before', 'after', 'before'] as const) {
    for (const column of (side === 'before' ? columns : [...columns].reverse()).filter(Boolean)) {
      const wanted = new Map(
        column.map((slot) => [slot, slot[side].length ? mean(slot[side].map(({ row }) => row)) : slot.row]),
      );
      column.sort((a, b) => wanted.get(a)! - wanted.get(b)!);
      const rows = spread(column.map((slot) => wanted.get(slot)!));
      for (const [i, slot] of column.entries()) slot.row = rows[i]!;
    }
  }
  const first = slots.reduce((min, { row }) => Math.min(min, row), Infinity);
  for (const slot of slots) slot.row += top - first;
  return slots.reduce((max, { row }) => Math.max(max, row), 0) + 1.25;
}

/** Moves ascending rows at least 1 apart. Rows that collide form a block, which is centred on their mean. */
function spread(wanted: readonly number[]): number[] {
  const blocks: { top: number; size: number }[] = [];
  for (const row of wanted) {
    let block = { top: row, size: 1 };
    for (let last = blocks.at(-1); last && last.top + last.size > block.top; last = blocks.at(-1)) {
      const size = last.size + block.size;
      block = { top: (last.top * last.size + (block.top - last.size) * block.size) / size, size };
      blocks.pop();
    }
    blocks.push(block);
  }
  return blocks.flatMap(({ top, size }) => Array.from({ length: size }, (_, i) => top + i));
}
