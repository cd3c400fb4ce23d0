import { createHash } from 'node:crypto';
import type { Gap, RepairStep } from '../api/warnings.ts';
import { fieldsIn, isTexts } from './stored-json.ts';

/** A warning names this many of its first gaps, and as many of its last. */
export const namedMax = 10;
/** A warning recognizes this many places when they are reported again. */
export const knownMax = 1_000;

type NamedGap = Pick<Gap, 'message' | 'place'>;

/** What a task has reported under one id since it last stored that warning. */
export interface GapChanges {
  /** Whether all earlier gaps have ended. */
  isCleared: boolean;
  readonly ended: Set<string>;
  readonly added: NamedGap[];
  /** Further gaps, which are only counted. */
  unnamed: number;
  steps?: readonly RepairStep[] | undefined;
}

const digestOf = (place: string): string => createHash('sha256').update(place).digest('base64').slice(0, 8);

/** The gaps of one warning. It has a bounded size, however many there are. */
export class GapList {
  /** The gaps that have neither ended nor been dismissed. */
  count = 0;
  #named: NamedGap[] = [];
  /** The digests of the latest places in their order, so the dismissed ones come first. */
  #known: string[] = [];

  /** A damaged text gives an empty list. */
  constructor(text: unknown, isDismissed: boolean) {
    const { count, named, known } = fieldsIn(String(text));
    const texts = Array.isArray(named) && named.flatMap((gap) => [gap?.message, gap?.place]);
    if (typeof count !== 'number' || !isTexts(texts) || !isTexts(known)) return;
    this.#known = known as string[];
    if (isDismissed) return;
    this.count = count;
    this.#named = named as NamedGap[];
  }

  get isEmpty(): boolean {
    return this.count === 0 && this.#known.length === 0;
  }

  /** Names the places of each cause. */
  get message(): string {
    const parts = [...new Set(this.#named.map(({ message }) => message))].map((message) => {
      const places = this.#named.filter((gap) => gap.message === message).map(({ place }) => place);
      return `${message}: ${places.join('; ')}`;
    });
    const unnamed = this.count - this.#named.length;
    if (unnamed > 0) parts.push(`${unnamed} more ${unnamed === 1 ? 'gap is' : 'gaps are'} not listed`);
    return parts.join('. ');
  }

  apply({ isCleared, ended, added, unnamed }: GapChanges): void {
    if (isCleared) [this.count, this.#named, this.#known] = [0, [], []];
    for (const place of ended) this.#remove(place);
    const known = new Set(this.#known);
    for (const gap of added) {
      const digest = digestOf(gap.place);
      if (known.has(digest)) continue;
      known.add(digest);
      this.count++;
      if (this.#named.push(gap) > 2 * namedMax) this.#named.splice(namedMax, 1);
    }
    this.count += unnamed;
    this.#known = [...known].slice(-knownMax);
  }

  toString(): string {
    return JSON.stringify({ count: this.count, named: this.#named, known: this.#known });
  }

  #remove(place: string): void {
    const index = this.#known.indexOf(digestOf(place));
    const isNamed = this.#named.some((gap) => gap.place === place);
    if (isNamed || (index >= 0 && index >= this.#known.length - this.count)) this.count--;
    if (index >= 0) this.#known.splice(index, 1);
    this.#named = this.#named.filter((gap) => gap.place !== place);
  }
}
