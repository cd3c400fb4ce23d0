import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import { numberText } from '../format.ts';
import { setQuery, useQuery } from '../router.ts';
import { Empty } from './status.tsx';
import { Name } from './text.tsx';

export interface Column<Row> {
  /** An empty title marks the column of a row's buttons. */
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** Aligns the column to the right. */
  readonly isNumber?: boolean;
  readonly hint?: string;
  /** Allows sorting: by this value in the browser, or by the server with this `sort` parameter of the URL. */
  readonly sort?: string | ((row: Row) => string | number);
}

interface TableProps<Row> {
  readonly label: string;
  readonly columns: readonly (Column<Row> | false)[];
  readonly rows: readonly Row[];
  readonly rowKey?: (row: Row) => string | number;
  /** Replaces a table without rows. */
  readonly empty?: ComponentChildren;
}

const rowsPerStep = 200;

const orderOf = <Row,>({ sort, title }: Column<Row>): string => (typeof sort === 'string' ? sort : title.toLowerCase());

/** A table whose first column names the rows. In a narrow window, each row becomes a block with labelled values. */
export function Table<Row>({ label, columns: given, rows, rowKey, empty = 'None.' }: TableProps<Row>): VNode {
  const [limit, setLimit] = useState(rowsPerStep);
  const query = useQuery();
  if (rows.length === 0) return <Empty>{empty}</Empty>;
  const columns = given.filter((column) => column !== false);
  const sorted = columns.find((column) => column.sort && orderOf(column) === query.sort) ?? columns[0];
  const isDescending = query.descending === 'true';
  const onSort = (column: Column<Row>): void =>
    setQuery({ sort: orderOf(column), descending: column === sorted ? !isDescending : column.isNumber, from: '' });
  const direction = isDescending ? 'descending' : 'ascending';
  return (
    <div class="table">
      <table aria-label={label}>
        <thead>
          <tr>
            {columns.map((column) => (
              <th
                key={column.title}
                scope="col"
                class={classOf(column)}
                title={column.hint}
                aria-sort={column.sort && column === sorted ? direction : undefined}
              >
                {column.sort ? (
                  <button type="button" onClick={() => onSort(column)}>
                    {column.title}
                  </button>
                ) : (
                  column.title || <span class="unseen">Actions</span>
                )}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {inOrder(rows, sorted?.sort, isDescending)
            .slice(0, limit)
            .map((row, i) => (
              <tr key={rowKey?.(row) ?? i}>{columns.map((column, j) => cellOf(row, column, j === 0))}</tr>
            ))}
        </tbody>
      </table>
      {rows.length > limit && (
        <div class="pager">
          {numberText(limit)} of {numberText(rows.length)}
          <button type="button" onClick={() => setLimit(limit * 2)}>
            Show more
          </button>
        </div>
      )}
    </div>
  );
}

function classOf<Row>({ isNumber, title }: Column<Row>): string | undefined {
  return title === '' ? 'buttons' : isNumber ? 'number' : undefined;
}

function cellOf<Row>(row: Row, column: Column<Row>, isFirst: boolean): VNode {
  const value = column.cell(row);
  const content = typeof value === 'string' && !column.isNumber ? <Name value={value} /> : value;
  const common = { class: classOf(column), 'data-label': column.title };
  return isFirst ? (
    <th scope="row" {...common}>
      {content}
    </th>
  ) : (
    <td {...common}>{content}</td>
  );
}

function inOrder<Row>(rows: readonly Row[], sort: Column<Row>['sort'], isDescending: boolean): readonly Row[] {
  if (typeof sort !== 'function') return rows;
  const compare = (a: string | number, b: string | number): number =>
    typeof a === 'number' ? a - Number(b) : a.localeCompare(String(b), 'en');
  return rows.toSorted((a, b) => compare(sort(a), sort(b)) * (isDescending ? -1 : 1));
}

/** A sortable column of numbers that may be unknown. */
export function numberColumn<Row>(
  title: string,
  value: (row: Row) => number | null | undefined,
  format = numberText,
): Column<Row> {
  return { title, isNumber: true, cell: (row) => format(value(row)), sort: (row) => value(row) ?? -1 };
}

/** Pages through a list on the server with the `from` parameter of the URL. */
export function Pager({ total, size }: { readonly total: number; readonly size: number }): VNode | null {
  const from = Number(useQuery().from) || 0;
  if (from === 0 && total <= size) return null;
  const go = (to: number): void => {
    setQuery({ from: to > 0 && to });
    scrollTo(0, 0);
  };
  return (
    <div class="pager">
      {numberText(Math.min(total, from + 1))}–{numberText(Math.min(total, from + size))} of {numberText(total)}
      <button type="button" disabled={from === 0} onClick={() => go(Math.min(from, total) - size)}>
        Previous
      </button>
      <button type="button" disabled={from + size >= total} onClick={() => go(from + size)}>
        Next
      </button>
    </div>
  );
}

interface CursorPagerProps {
  readonly of: string;
  /** The cursors that have led to the current page. */
  readonly cursors: readonly string[];
  readonly next: string | null;
  readonly onChange: (cursors: readonly string[]) => void;
}

/** Pages through a list whose length is unknown. */
export function CursorPager({ of, cursors, next, onChange }: CursorPagerProps): VNode | null {
  if (next === null && cursors.length === 0) return null;
  return (
    <nav class="pager" aria-label={`Pages of ${of}`}>
      <button type="button" disabled={cursors.length === 0} onClick={() => onChange(cursors.slice(0, -1))}>
        Previous
      </button>
      <button type="button" disabled={next === null} onClick={() => onChange([...cursors, next ?? ''])}>
        Next
      </button>
    </nav>
  );
}
