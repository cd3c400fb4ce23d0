import { type Admin, UnsupportedVersionError } from '@naru/client';
import { remark } from '../flags.ts';

/** A lag of 0 alone would suggest that all work is done. Scripts parse standard output, so this uses standard error. */
export async function warnOfLosses(admin: Admin, groupId: string, timeoutMs: number): Promise<void> {
  const losses = await admin.listGroupLosses(groupId, { timeoutMs }).catch((error: unknown) => {
    if (error instanceof UnsupportedVersionError) return [];
    throw error;
  });
  const nouns = { lost: 'unprocessed record', discarded: 'job' };
  for (const field of ['lost', 'discarded'] as const) {
    const count = losses.reduce((sum, loss) => sum + loss[field], 0);
    if (count === 0) continue;
    remark(
      `\nWarning: Group '${groupId}' has ${field} ${count} ${nouns[field]}${count === 1 ? '' : 's'}. See naru losses.`,
    );
  }
}
