import { h } from './dom.ts';

export interface Column {
  readonly title: string;
  /** Numbers are right-aligned. */
  readonly isNumber?: boolean;
  /** The sort order that a click on the title selects. */
  readonly order?: string;
  /** Explains the title. */
  readonly hint?: string;
}

export interface Sorting {
  readonly order: string;
  readonly isDescending: boolean;
  readonly onSort: (order: string) => void;
}

type Cell = Node | string | null;

export interface Row {
  readonly key: string;
  readonly cells: readonly Cell[];
}

/** A table whose first column names the rows. */
export function table(
  caption: string,
  columns: readonly Column[],
  rows: readonly Row[],
  sorting?: Sorting,
): HTMLElement {
  return h(
    'div',
    { class: 'scroll', tabindex: 0, role: 'region', 'aria-label': caption },
    h(
      'table',
      {},
      h('caption', { class: 'unseen' }, caption),
      h('thead', {}, h('tr', {}, ...columns.map((column) => titleOf(column, sorting)))),
      h('tbody', {}, ...rows.map((row) => rowOf(row, columns))),
    ),
  );
}

function titleOf({ title, isNumber, order, hint }: Column, sorting: Sorting | undefined): HTMLElement {
  const properties = { scope: 'col', class: isNumber ? 'number' : undefined, title: hint };
  if (order === undefined || sorting === undefined) return h('th', properties, title);
  const isSorted = sorting.order === order;
  const direction = sorting.isDescending ? 'descending' : 'ascending';
  return h(
    'th',
    { ...properties, 'aria-sort': isSorted ? direction : undefined },
    h('button', { type: 'button', onclick: () => sorting.onSort(order) }, title),
  );
}

function rowOf({ key, cells }: Row, columns: readonly Column[]): HTMLElement {
  const content = cells.map((cell, i) => {
    const kind = columns[i]?.isNumber ? 'number' : undefined;
    return i === 0 ? h('th', { scope: 'row', class: kind }, cell) : h('td', { class: kind }, cell);
  });
  return h('tr', { key }, ...content);
}
