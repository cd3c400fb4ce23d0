import { expect } from 'vitest';
import type { Repair } from '../../../services/connect/src/api/repairs.ts';
import { parseRepair } from '../../../services/connect/src/repairs/repair-log.ts';
import { type WarningView, warningViews } from '../../../services/connect/src/rest/warning-views.ts';
import { type Json, json, type Stage } from './stage.ts';

/** Returns the vocabulary for the warnings and the repairs of the sources on a stage. */
export function repairStage(stage: Stage<AsyncDisposable>) {
  const notes = (connector: string) => stage.worker.worker.notes(connector);
  const warnings = (connector: string): Promise<WarningView[]> => warningViews(notes(connector), connector, 'URL');

  async function untilWarned(connector: string, pattern: RegExp): Promise<WarningView> {
    let found: WarningView | undefined;
    await stage.until(async () => {
      found = (await warnings(connector)).find(({ message }) => pattern.test(message));
      return found !== undefined;
    });
    return found as WarningView;
  }

  const untilQuiet = (connector: string) => stage.until(async () => (await warnings(connector)).length === 0);

  async function lastRepair(topic: string): Promise<Repair | undefined> {
    const records = await stage.read('connect-repairs', 1);
    return records.map(({ value }) => parseRepair(String(value))).findLast((repair) => repair?.topic === topic);
  }

  /** Waits for the end of a repair of a topic with one partition, and returns the values between its offsets. */
  async function repaired(topic: string): Promise<Json[]> {
    let repair: Repair | undefined;
    await stage.until(async () => {
      repair = await lastRepair(topic);
      return repair?.end !== undefined;
    });
    const { start, end = [] } = repair as Repair;
    expect([start.length, end.length]).toEqual([1, 1]);
    return (await stage.read(topic, end[0]!)).slice(start[0], end[0]).map(({ value }) => json(value));
  }

  return { notes, warnings, untilWarned, untilQuiet, lastRepair, repaired };
}
