import { HttpError } from '@naru/http';

export type Direction = 'newer' | 'older';

/** A position in a topic. Its text form is `older:0=120,1=98`. */
export interface Cursor {
  readonly direction: Direction;
  readonly offsets: ReadonlyMap<number, number>;
}

export function formatCursor({ direction, offsets }: Cursor): string {
  return `${direction}:${[...offsets].map(([partition, offset]) => `${partition}=${offset}`).join(',')}`;
}

/** `partitions` is the partition count of the topic. */
export function parseCursor(text: string, partitions: number): Cursor {
  const [, direction, list] = /^(newer|older):((?:\d{1,9}=\d{1,16}(?:,|$))+)$/.exec(text) ?? [];
  if (direction === undefined || list === undefined) {
    throw new HttpError(400, `after must be the 'next' or 'tail' of an earlier response, not '${text.slice(0, 50)}'`);
  }
  const offsets = list.split(',').map((item) => item.split('=').map(Number) as [number, number]);
  const beyond = offsets.find(([partition]) => partition >= partitions);
  if (beyond !== undefined)
    throw new HttpError(400, `after names partition ${beyond[0]}, which the topic does not have`);
  return { direction: direction as Direction, offsets: new Map(offsets) };
}
