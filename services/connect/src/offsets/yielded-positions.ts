import type { SourceFields, SourceRecord } from '../api/record.ts';
import { type ConnectorOffset, identityOf } from './store.ts';

type Offset = ConnectorOffset['offset'];

interface Noted {
  /** The source's own object, by which its listeners may recognize the partition. */
  readonly given: SourceFields;
  readonly partition: SourceFields;
  /** A frozen object need not be compared with its copy. */
  readonly isFrozen: boolean;
  /** A field of the offset, which usually shows at once that the next offset differs. */
  readonly field: string | undefined;
  offset?: Offset | undefined;
  /** The last offset that differs from `offset`. */
  before?: Offset | undefined;
}

/** Copies of the positions that a source has yielded since its last commit. The source may reuse its objects. */
export class YieldedPositions {
  #noted = new Map<string, Noted>();
  /** Spares the lookup for consecutive records of a partition. */
  #last: Noted | undefined;

  get isEmpty(): boolean {
    return this.#last === undefined;
  }

  /** Returns whether the offset is a new one. */
  note({ partition, offset }: ConnectorOffset): boolean {
    let noted = this.#last;
    if (noted === undefined || !((noted.isFrozen && noted.given === partition) || isSame(noted.partition, partition))) {
      const key = identityOf(partition);
      noted = this.#noted.get(key) ?? {
        given: partition,
        partition: { ...partition },
        isFrozen: Object.isFrozen(partition),
        field: Object.keys(offset ?? {})[0],
        offset: undefined,
      };
      this.#noted.set(key, noted);
      this.#last = noted;
    }
    const { field = '' } = noted;
    if (noted.offset?.[field] === offset?.[field] && isSame(noted.offset, offset)) return false;
    noted.before = noted.offset;
    noted.offset = offset && { ...offset };
    return true;
  }

  /** Whether one of the items is a record with the offset that was noted last for its partition. */
  isSharedWith(items: readonly unknown[]): boolean {
    return [...this.#noted.values()].some((noted) => isAmong(items, noted.partition, noted.offset));
  }

  /** Removes the positions. An offset that an unwritten record has too, such as a page's cursor, is not reached. */
  take(unwritten: readonly unknown[]): (ConnectorOffset & Pick<Noted, 'given'>)[] {
    const all = [...this.#noted.values()];
    this.#noted = new Map();
    this.#last = undefined;
    return all.flatMap(({ given, partition, offset: latest, before }) => {
      const offset = [latest, before].find((one) => !isAmong(unwritten, partition, one));
      return offset === undefined ? [] : [{ given, partition, offset }];
    });
  }
}

function isAmong(items: readonly unknown[], partition: SourceFields, offset: Offset | undefined): boolean {
  return (items as (SourceRecord | undefined)[]).some(
    (item) => item?.value !== undefined && isSame(item.offset, offset) && isSame(item.partition, partition),
  );
}

export function isSame(a: Offset | undefined, b: Offset | undefined): boolean {
  if (!a || !b) return a === b;
  // With `for…in`, this comparison raised the CPU time of the file source by 40 %.
  const keys = Object.keys(b);
  for (const key of keys) if (a[key] !== b[key]) return false;
  return Object.keys(a).length === keys.length;
}
