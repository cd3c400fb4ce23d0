import type { SourceContext } from '../api/connector.ts';
import { type LossHandler, type LossMode, lossHandler } from '../data/loss.ts';

/** Returns the handler of losses for a source of tables, whose warnings also appear in its status. */
export function tableLossHandler(
  { config, log, repairs }: SourceContext<{ readonly 'lossy.conversions': LossMode }>,
  routedTopic: () => string,
  place?: string,
): LossHandler {
  const mode = config['lossy.conversions'];
  const handle = lossHandler(mode, log, place);
  if (mode !== 'warn') return handle;
  return (problem) => {
    handle(problem);
    const setting = /: set ([\w.]+=\w+)$/.exec(problem)?.[1];
    repairs?.noteChanged({ topic: routedTopic(), problem: place ? `in ${place}, ${problem}` : problem, setting });
  };
}
