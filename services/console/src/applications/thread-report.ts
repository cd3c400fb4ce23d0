// Any member of a group can send these bytes, so nothing in them is trusted.
import { decodeAssignment } from '@naru/kafka-protocol';
import type { StreamsTask, Subtopology } from '../api/applications.ts';

export type ReportedTask = Omit<StreamsTask, 'thread' | 'host'>;

/** What a thread of `naru/streams` sends with its heartbeats. */
export interface ThreadReport {
  readonly process: string;
  readonly name: string;
  readonly subtopologies: readonly Subtopology[];
  readonly tasks: readonly ReportedTask[];
  /** A task of any thread that holds up this one. */
  readonly stuckTask?: string;
}

const text = (value: unknown): string => (typeof value === 'string' ? value : '');
const count = (value: unknown): number => (Number.isSafeInteger(value) ? Math.max(0, value as number) : 0);
const list = (value: unknown): Record<string, unknown>[] => (Array.isArray(value) ? value.filter(Boolean) : []);
const texts = (value: unknown): string[] => list(value).map(text);

/** Returns undefined if there is no valid report. */
export function parseReport(json: string | undefined): ThreadReport | undefined {
  try {
    const { process, name, subtopologies, tasks, stuckTask } = JSON.parse(json ?? '{}');
    if (typeof process !== 'string') return undefined;
    return {
      process,
      name: text(name).slice(0, 200),
      ...(/^\d{1,9}_\d{1,9}$/.test(text(stuckTask)) && { stuckTask }),
      subtopologies: list(subtopologies).map(({ id, inputs, outputs, stores }) => {
        return { id: text(id), inputs: texts(inputs), outputs: texts(outputs), stores: texts(stores) };
      }),
      tasks: list(tasks).map(({ id, state, restored, total }) => ({
        id: text(id),
        state: state === 'running' || state === 'restoring' || state === 'standby' ? state : 'assigned',
        restored: Math.min(count(restored), count(total)),
        total: count(total),
      })),
    };
  } catch {
    return undefined;
  }
}

/** Reads the active tasks from Kafka's `AssignmentInfo`, for a member of a classic group that sends no report. */
export function assignedTasks(assignment: Uint8Array): string[] {
  try {
    const data = Buffer.from(decodeAssignment(assignment).userData ?? []);
    const version = data.readInt32BE(0);
    const ids = new Set<string>();
    for (let left = version < 3 ? 0 : data.readInt32BE(8), position = 12; left > 0; left--) {
      ids.add(`${data.readInt32BE(position)}_${data.readInt32BE(position + 4)}`);
      // Since version 10, the name of a topology follows in UTF-16.
      position += version < 10 ? 8 : 12 + 2 * data.readUInt32BE(position + 8);
    }
    return [...ids];
  } catch {
    return [];
  }
}
