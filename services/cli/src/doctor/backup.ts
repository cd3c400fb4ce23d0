import { type Admin, type BackupStatus, KafkaError, UnsupportedVersionError } from '@naru/client';
import { durationText } from '@naru/runtime/units';
import type { Examination, Finding } from './finding.ts';

/** Shows the age of the last complete point. The brokers report a condition if it is too old. */
export async function examineBackup(admin: Admin): Promise<Examination> {
  try {
    const status = await admin.describeBackup();
    return { seen: status === undefined ? [] : [summaryOf(status)], findings: findingsOf(status), notChecked: [] };
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    return {
      seen: [],
      findings: [],
      notChecked: error instanceof UnsupportedVersionError ? [] : [`the backup: ${error.message}`],
    };
  }
}

/** The brokers wait for two intervals before they report failed rounds. */
function findingsOf(status: BackupStatus | undefined): Finding[] {
  if (status?.state !== 'active' || !status.problem) return [];
  const why = 'A restore would fail, or lack the latest records.';
  const remedy = "Correct the cause, and run 'naru backup now'. See docs/operations/backup.md.";
  return [{ severity: 'warning', what: `the backup is incomplete: ${status.problem}`, why, remedy }];
}

function summaryOf({ state, lastComplete, ageMs, problem }: BackupStatus): string {
  const point = lastComplete ? `the last complete point is ${durationText(ageMs)} old` : 'no point is complete yet';
  return `backup: ${state}, and ${point}${problem && ` (${problem})`}`;
}
