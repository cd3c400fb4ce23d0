// Generated cron rules around changes of the clocks. The expected times come from a daemon that reads the clock every
// minute, as Debian's cron(8) describes it. The model parses no expression and shares no code with the broker.
import { SeededRandom } from '@naru/runtime/simulated';

export interface CronCase {
  readonly cron: string;
  readonly timeZone: string;
  readonly isFixed: boolean;
  readonly changeMs: number;
  /** All times within `reachMs` of the change, excluding the two ends. */
  readonly times: readonly number[];
}

interface Field {
  readonly text: string;
  readonly values: readonly number[];
  readonly isWild: boolean;
}

type Change = readonly [timeZone: string, time: string];

const minuteMs = 60_000;
const reachMs = 26 * 60 * minuteMs;

/** These are in the past, so new time zone data does not move them. */
const knownChanges: readonly Change[] = Object.entries({
  'Europe/Berlin': ['03-30T01:00', '10-26T01:00'],
  'America/New_York': ['03-09T07:00', '11-02T06:00'],
  // By half an hour, by two hours, and at 02:45.
  'Australia/Lord_Howe': ['10-04T15:30', '04-05T15:00'],
  'Antarctica/Troll': ['03-30T01:00', '10-26T01:00'],
  'Pacific/Chatham': ['09-27T14:00', '04-05T14:00'],
  // From or to midnight.
  'America/Santiago': ['09-07T04:00', '04-06T03:00'],
  'America/Havana': ['03-09T05:00', '11-02T05:00'],
  'America/Nuuk': ['03-30T01:00', '10-26T01:00'],
}).flatMap(([timeZone, times]) => times.map((time): Change => [timeZone, `2025-${time}Z`]));

export function cronCases(seed: number, rulesPerChange: number, changes = knownChanges): CronCase[] {
  const random = new SeededRandom(`cron ${seed}`);
  return changes.flatMap(([timeZone, time]) => {
    const changeMs = Date.parse(time);
    const format = new Intl.DateTimeFormat('sv', { timeZone, dateStyle: 'short', timeStyle: 'medium' });
    const offsetAt = (timeMs: number): number => Date.parse(`${format.format(timeMs)}Z`) - timeMs;
    const [before, after] = [offsetAt(changeMs - minuteMs), offsetAt(changeMs)];
    if (before === after) throw new Error(`the clocks of ${timeZone} do not change at ${time}`);
    const affected = new Date(changeMs + Math.min(before, after));
    return Array.from({ length: rulesPerChange }, () => {
      const seconds = random.nextInt(4) === 0 ? fieldOf(random, 60, 0) : { text: '', values: [0], isWild: false };
      const [minutes, hours] = [
        fieldOf(random, 60, 15 * random.nextInt(4)),
        fieldOf(random, 24, affected.getUTCHours()),
      ];
      const weekday = random.nextInt(4) === 0 ? (affected.getUTCDay() + random.nextInt(2)) % 7 : '*';
      // This exception is Naru's own.
      const isDense = hours.values.length === 24 || seconds.values.length * minutes.values.length > 60;
      const isFixed = !isDense && !minutes.isWild && !hours.isWild;
      const matches = (local: Date): boolean =>
        minutes.values.includes(local.getUTCMinutes()) &&
        hours.values.includes(local.getUTCHours()) &&
        (weekday === '*' || weekday === local.getUTCDay());
      const times: number[] = [];
      const run = (timeMs: number): number => times.push(Math.max(timeMs, (times.at(-1) ?? 0) + 1));
      // For fixed times, the daemon handles each local minute once: it catches up, or waits for the clock to return.
      let unhandledMs = changeMs - reachMs + before;
      for (let nowMs = changeMs - reachMs; nowMs < changeMs + reachMs; nowMs += minuteMs) {
        const clockMs = nowMs + (nowMs < changeMs ? before : after);
        if (!isFixed) unhandledMs = clockMs;
        for (; unhandledMs <= clockMs; unhandledMs += minuteMs)
          if (matches(new Date(unhandledMs)))
            for (const second of seconds.values) run(unhandledMs < clockMs ? nowMs : nowMs + 1_000 * second);
      }
      const cron = `${seconds.text} ${minutes.text} ${hours.text} * * ${weekday}`.trim();
      return { cron, timeZone, isFixed, changeMs, times: times.filter((timeMs) => timeMs > changeMs - reachMs) };
    });
  });
}

/** A field with values below `size`, which usually include `wanted`. */
function fieldOf(random: SeededRandom, size: number, wanted: number): Field {
  const all = Array.from({ length: size }, (_, n) => n);
  const range = (text: string, from: number, to: number, step = 1, isWild = false): Field => ({
    text,
    values: all.filter((n) => n >= from && n <= to && (n - from) % step === 0),
    isWild,
  });
  const one = (n: number): Field => range(`${n % size}`, n % size, n % size);
  const list = (...parts: Field[]): Field => ({
    text: parts.map(({ text }) => text).join(','),
    values: all.filter((n) => parts.some(({ values }) => values.includes(n))),
    isWild: false,
  });
  const [from, to] = [Math.max(0, wanted - random.nextInt(2)), Math.min(size - 1, wanted + 1 + random.nextInt(2))];
  const step = (size / 12) * (1 + random.nextInt(6));
  const [first, last] = [wanted % step, size - 1];
  const named = [
    one(wanted),
    list(one(wanted), one(wanted + 1)),
    list(one(wanted), one(wanted + size / 2)),
    list(one(random.nextInt(size)), one(random.nextInt(size))),
    list(range(`${from}-${to}`, from, to), one(random.nextInt(size))),
    range(`${from}-${to}`, from, to),
    range(`${first}-${last}/${step}`, first, last, step),
  ];
  const open = [
    range('*', 0, last, 1, true),
    range('?', 0, last, 1, true),
    range(`*/${step}`, 0, last, step, true),
    range(`${first}/${step}`, first, last, step),
    range(`0-${last}`, 0, last),
  ];
  const choices = random.nextInt(4) === 0 ? open : named;
  return choices[random.nextInt(choices.length)] as Field;
}

/** Times from which to ask for the next one: at and before the occurrences near the change, and between them. */
function startsOf({ changeMs, times }: CronCase): number[] {
  const found = times.findLastIndex((timeMs) => timeMs < changeMs + 1_000);
  const near = times.slice(Math.max(0, found - 2), found + 3).flatMap((timeMs) => [timeMs - 1, timeMs]);
  const between = [-121, -61, -31, -10, 0, 10, 31, 59, 61, 119].map((minutes) => changeMs + minutes * minuteMs + 507);
  return [changeMs - reachMs, changeMs - 1, changeMs, ...near, ...between];
}

/** Describes each of these starts from which `next` does not give the expected time. */
export function wrongTimes(one: CronCase, next: (afterMs: number) => number | undefined): string[] {
  const endMs = one.changeMs + reachMs;
  const text = (timeMs: number): string => (timeMs < endMs ? new Date(timeMs).toISOString() : 'a later day');
  return startsOf(one).flatMap((afterMs) => {
    const foundMs = next(afterMs);
    const found = foundMs === undefined ? 'none' : text(foundMs);
    const expected = text(one.times.find((timeMs) => timeMs > afterMs) ?? endMs);
    return found === expected ? [] : `after ${text(afterMs)} comes ${found} instead of ${expected}`;
  });
}
