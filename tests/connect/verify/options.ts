import type { ComparisonOptions } from '../../../services/connect/src/verify/index.ts';

/** Collects the findings of a comparison. Its time passes only when it pauses, and `onPause` runs at each pause. */
export function observed(
  onPause?: () => Promise<unknown>,
): ComparisonOptions & { differences: string[]; remarks: string[] } {
  const [differences, remarks]: [string[], string[]] = [[], []];
  let nowMs = 0;
  const sleep = async (delayMs: number): Promise<void> => {
    nowMs += delayMs;
    await onPause?.();
  };
  return {
    differences,
    remarks,
    waitMs: onPause === undefined ? 0 : 1_000,
    clock: { wallMs: Date.now, monotonicMs: () => nowMs, sleep },
    findings: { difference: (text) => differences.push(text), remark: (text) => remarks.push(text), progress() {} },
  };
}
