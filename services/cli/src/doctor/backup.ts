import { type Admin, type BackupStatus, KafkaError, UnsupportedVersionError } from '@naru/client';
import { durationText } from '@naru/observability';
import type { Examination } from './finding.ts';

/** Shows the age of the last complete point. The brokers report a condition if it is too old. */
export async function examineBackup(admin: Admin): Promise<Omit<Examination, 'findings'>> {
  try {
    const status = await admin.describeBackup();
    return { seen: status === undefined ? [] : [summaryOf(status)], notChecked: [] };
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    return { seen: [], notChecked: error instanceof UnsupportedVersionError ? [] : [`the backup: ${error.message}`] };
  }
}

function summaryOf({ state, lastComplete, ageMs, problem }: BackupStatus): string {
  const point = lastComplete ? `the last complete point is ${durationText(ageMs)} old` : 'no point is complete yet';
  return `backup: ${state}, and ${point}${problem && ` (${problem})`}`;
}
