import { nextOccurrence } from '../../../../services/broker/src/schedules/core/recurrence.ts';
import { type CronCase, wrongTimes } from '../../../harness/schedules/cron-model.ts';

export default function observe(cases: readonly CronCase[]): Record<string, string> {
  const observed: Record<string, string> = {};
  for (const one of cases) {
    const { cron, timeZone, isFixed, changeMs } = one;
    const key = `${isFixed ? 'fixed times' : 'pace'}: ${cron} in ${timeZone} at ${new Date(changeMs).toISOString()}`;
    const wrong = wrongTimes(one, (afterMs) => nextOccurrence({ everyMs: 0, cron, timeZone }, afterMs, afterMs));
    observed[key] = wrong.join('; ') || 'as in the model';
  }
  return observed;
}
