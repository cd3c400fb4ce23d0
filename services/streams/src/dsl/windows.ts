// Windows for aggregations and joins of streams. The grace period has no default, because it determines the latency of
// final results and the size of the state.

import type { Duration } from '../duration.ts';
import type { JoinWindows, SessionWindows, SlidingWindows, TimeWindows } from '../operators/windows.ts';
import { checked, durationOption } from '../option-checks.ts';

/** How long a window accepts late records after its end. After this period, its result is final. */
export interface Grace {
  readonly grace: Duration;
}

/** Fixed-size windows that do not overlap. Each record belongs to exactly one window. */
export function tumbling(options: Grace & { readonly size: Duration }): TimeWindows {
  const { size, grace } = durationsOf('tumbling', options, ['size', 'grace']);
  if (size === 0) throw new RangeError('the size of windows must be at least 1 ms');
  return { kind: 'time', size, advance: size, grace };
}

/** Fixed-size windows that overlap. A new window starts every `advance`. */
export function hopping(options: Grace & { readonly size: Duration; readonly advance: Duration }): TimeWindows {
  const windows = durationsOf('hopping', options, ['size', 'advance', 'grace']);
  if (windows.size === 0 || windows.advance === 0 || windows.advance > windows.size)
    throw new RangeError(
      `windows of '${options.size}' cannot advance by '${options.advance}': ` +
        'the advance must be between 1 ms and the size',
    );
  return { kind: 'time', ...windows };
}

/** A window for each group of records that are at most `difference` apart. */
export function sliding(options: Grace & { readonly difference: Duration }): SlidingWindows {
  return { kind: 'sliding', ...durationsOf('sliding', options, ['difference', 'grace']) };
}

/** Session windows, which end when no record arrives for longer than `gap`. */
export function session(options: Grace & { readonly gap: Duration }): SessionWindows {
  return { kind: 'session', ...durationsOf('session', options, ['gap', 'grace']) };
}

/**
 * The maximum time difference between joined records. `before` and `after` limit how much earlier and later the right
 * record may be, and default to `difference`.
 */
export function join(
  options: Grace & { readonly difference: Duration; readonly before?: Duration; readonly after?: Duration },
): JoinWindows {
  const hasBoth = options?.before !== undefined && options.after !== undefined;
  const required = hasBoth ? ['grace'] : ['difference', 'grace'];
  checked('windows.join', options, [...(hasBoth ? ['difference'] : []), 'before', 'after'], required);
  const read = (name: keyof typeof options): number =>
    options[name] === undefined ? read('difference') : durationOption('windows.join', name, options[name]);
  return { before: read('before'), after: read('after'), grace: read('grace') };
}

function durationsOf<Name extends string>(
  kind: string,
  options: Readonly<Record<NoInfer<Name>, Duration>>,
  names: readonly Name[],
): Record<Name, number> {
  const owner = `windows.${kind}`;
  checked(owner, options, [], names);
  const entries = names.map((name) => [name, durationOption(owner, name, options[name])]);
  return Object.fromEntries(entries);
}
