import type { TaskContext } from '../api/connector.ts';
import { DataError } from '../api/errors.ts';
import type { Gap } from '../api/warnings.ts';

export const lossSetting = {
  'lossy.conversions': {
    type: 'string',
    default: 'fail',
    oneOf: ['fail', 'warn', 'allow'],
    doc: 'Whether a value that would change is an error of its record, or is converted with or without a warning.',
  },
} as const;

export type LossMode = (typeof lossSetting)['lossy.conversions']['oneOf'][number];

/** Receives a description of a loss and its remedy, without the value. Throws unless the loss is allowed. */
export type LossHandler = (problem: string) => void;

/** Names in records can make the number of problems unlimited. */
const problemsMax = 10_000;

/** Returns a handler whose warnings are also gaps in the status. The problem is the place of its gap. */
export function gapHandler(
  mode: LossMode,
  { log, warnings }: Pick<TaskContext<unknown>, 'log' | 'warnings'>,
  { id, message }: Pick<Gap, 'id' | 'message'>,
): LossHandler {
  const handle = lossHandler(mode, log);
  if (mode !== 'warn') return handle;
  return (place) => {
    handle(place);
    warnings?.reportGap({ id, message, place });
  };
}

/** Returns the handler of a converter, whose settings have a prefix. */
export function converterLosses(mode: LossMode, part: string): LossHandler {
  return (problem) => {
    if (mode !== 'allow')
      throw new DataError(`${problem}, or accept the change with ${part}.converter.lossy.conversions=allow`);
  };
}

/** Warns of each problem at every power of ten. `place` is for the warning, because callers add it to errors. */
export function lossHandler(mode: LossMode, log: TaskContext<unknown>['log'] | undefined, place?: string): LossHandler {
  const counts = new Map<string, number>();
  return (problem) => {
    if (mode === 'allow') return;
    if (mode === 'fail') throw new DataError(`${problem}, or accept the change with lossy.conversions=allow`);
    if (counts.size === problemsMax) counts.clear();
    const values = (counts.get(problem) ?? 0) + 1;
    counts.set(problem, values);
    if (Number.isInteger(Math.log10(values))) log?.warn({ values }, place ? `in ${place}, ${problem}` : problem);
  };
}
