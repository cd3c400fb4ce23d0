import { type Admin, UnsupportedVersionError } from '@naru/client';

/** A lag of 0 alone would suggest that all work is done. These warnings belong on standard error. */
export async function lossWarnings(admin: Admin, groupId: string, timeoutMs: number): Promise<string[]> {
  const losses = await admin.listGroupLosses(groupId, { timeoutMs }).catch((error: unknown) => {
    if (error instanceof UnsupportedVersionError) return [];
    throw error;
  });
  const nouns = { lost: 'unprocessed record', discarded: 'job' };
  return (['lost', 'discarded'] as const).flatMap((field) => {
    const count = losses.reduce((sum, loss) => sum + loss[field], 0);
    if (count === 0) return [];
    return `\nWarning: Group '${groupId}' has ${field} ${count} ${nouns[field]}${count === 1 ? '' : 's'}. See naru losses.`;
  });
}
