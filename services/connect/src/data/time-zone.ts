import { ConnectError } from '../api/errors.ts';
import { floorDivide } from './moment.ts';
import { dateMsMax, dayMs } from './physical.ts';

const cachedDaysMax = 50_000;

/** A zone of the IANA database, or a fixed offset such as `+09:00` or `GMT+9`. */
export class TimeZone {
  readonly #fixedMs: number = 0;
  readonly #format: Intl.DateTimeFormat | undefined;
  /** The offsets at the start of days. `Intl` is too slow to be asked for each value. */
  readonly #days = new Map<number, number>();

  constructor(name = 'UTC') {
    if (/^(?:Etc\/(?:UTC|GMT)|(?:UTC|GMT)?(?:[+-][01]?\d(?::[0-5]\d)?)?)$/.test(name)) {
      this.#fixedMs = offsetIn(name);
      return;
    }
    try {
      this.#format = new Intl.DateTimeFormat('en', { timeZone: name, timeZoneName: 'longOffset' });
    } catch {
      throw new ConnectError('use a zone such as UTC, Asia/Seoul or +09:00');
    }
  }

  /** How far the zone is ahead of UTC at an instant. */
  offsetMs(ms: number): number {
    if (this.#format === undefined) return this.#fixedMs;
    const day = Math.floor(ms / dayMs);
    const offset = this.#atStartOf(day);
    return offset === this.#atStartOf(day + 1) ? offset : this.#lookUp(ms);
  }

  /** Returns what the clocks of the zone show at an instant. Both are nanoseconds since 1970. */
  localOf(ns: bigint): bigint {
    return ns + BigInt(this.offsetMs(Number(floorDivide(ns, 1_000_000n))) * 1e6);
  }

  /** The inverse of `localOf`. A time that is repeated or skipped is the later instant, as in PostgreSQL. */
  instantOf(ns: bigint): bigint {
    const ms = Number(floorDivide(ns, 1_000_000n));
    const after = this.offsetMs(ms + dayMs);
    return ns - BigInt(this.offsetMs(ms - after) * 1e6);
  }

  /** Returns the earliest time that the clocks will show from an instant on, although they may be set back. */
  earliestLocalMs(ms: number): number {
    const offset = this.offsetMs(ms);
    return ms + this.offsetMs(ms + Math.max(0, offset - this.offsetMs(ms + dayMs)));
  }

  #atStartOf(day: number): number {
    let offset = this.#days.get(day);
    if (offset !== undefined) return offset;
    if (this.#days.size === cachedDaysMax) this.#days.clear();
    offset = this.#lookUp(day * dayMs);
    this.#days.set(day, offset);
    return offset;
  }

  #lookUp(ms: number): number {
    return offsetIn(this.#format!.format(Math.max(-dateMsMax, Math.min(ms, dateMsMax))));
  }
}

function offsetIn(text: string): number {
  const [, sign = '+', hours = 0, minutes = 0, seconds = 0] = /([+−-])(\d+)(?::(\d+))?(?::(\d+))?$/.exec(text) ?? [];
  return (sign === '+' ? 1_000 : -1_000) * (Number(hours) * 3_600 + Number(minutes) * 60 + Number(seconds));
}
