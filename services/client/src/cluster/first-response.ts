import { afterPeerTimeout, type Timer, type Timers } from '@naru/runtime';

export interface Contender<Result> {
  /** Resolves with undefined if the others should continue. A rejection ends the whole race. */
  ask(isDecided: () => boolean): Promise<Result | undefined>;
  /** The time after which the next contender starts beside this one. */
  readonly headStartMs: number;
}

/**
 * Returns the first result, or undefined if all contenders have failed. A contender starts when its predecessor has
 * failed or has used its head start. The predecessor continues, so a busy broker is not abandoned.
 */
export function firstResponse<Result>(
  timers: Timers,
  contenders: Iterator<Contender<Result>>,
): Promise<Result | undefined> {
  let timer: Timer | undefined;
  let isDecided = false;
  let latest: Contender<Result> | undefined;
  let runningCount = 0;
  return new Promise<Result | undefined>((resolve, reject) => {
    const startNext = (): void => {
      timer?.cancel();
      const contender: Contender<Result> | undefined = contenders.next().value;
      latest = contender;
      if (contender === undefined) {
        if (runningCount === 0) resolve(undefined);
        return;
      }
      runningCount++;
      timer = afterPeerTimeout(timers, contender.headStartMs, startNext);
      const onResult = (result: Result | undefined): void => {
        runningCount--;
        if (result !== undefined) resolve(result);
        else if (!isDecided && (latest ?? contender) === contender) startNext();
      };
      contender.ask(() => isDecided).then(onResult, reject);
    };
    startNext();
  }).finally(() => {
    isDecided = true;
    timer?.cancel();
  });
}
