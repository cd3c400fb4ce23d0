import type { ComparisonOptions } from '../../../services/connect/src/verify/index.ts';

/** Collects the findings of a comparison. Its time passes only when it pauses, and `onPause` runs at each pause. */
export function observed(
  onPause?: () => Promise<unknown>,
): ComparisonOptions & { differences: string[]; omissions: string[]; remarks: string[] } {
  const [differences, omissions, remarks]: [string[], string[], string[]] = [[], [], []];
  let nowMs = 0;
  const sleep = async (delayMs: number): Promise<void> => {
    nowMs += delayMs;
    await onPause?.();
  };
  return {
    differences,
    omissions,
    remarks,
    waitMs: onPause === undefined ? 0 : 1_000,
    clock: { wallMs: Date.now, monotonicMs: () => nowMs, sleep },
    findings: {
      difference: (text) => differences.push(text),
      omission: (text) => omissions.push(`not compared: ${text}`),
      remark: (text) => remarks.push(text),
      progress() {},
    },
  };
}
