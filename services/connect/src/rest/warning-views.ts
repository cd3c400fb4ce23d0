import { repairCommand } from '../api/repairs.ts';
import type { RepairStep, Warning } from '../api/warnings.ts';
import type { Notes } from '../repairs/notes.ts';

export interface WarningView extends Warning {
  readonly since: string;
  readonly steps: readonly RepairStep[];
}

/** Describes the warnings of a connector, and the requests that no task has accepted yet. */
export async function warningViews(notes: Notes, connector: string, url: string): Promise<WarningView[]> {
  const { warnings, requests } = await notes.read();
  const views = warnings
    .filter(({ isDismissed }) => !isDismissed)
    .map(({ id, message, sinceMs, steps = [], repair }): WarningView => {
      const all = repair ? [...steps, { kind: 'command', text: repairCommand(connector, repair) } as const] : steps;
      const addressed = all.map(({ kind, text }) => ({
        kind,
        text: text.startsWith('naru repair ') ? `${text} --url ${url}` : text,
      }));
      return { id, message, since: new Date(sinceMs).toISOString(), steps: addressed, repair };
    });
  if (requests[0] === undefined) return views;
  const tables = new Set(requests.map(({ table, isOfAll }) => (isOfAll ? 'all tables' : table)));
  const message = `the repair of ${[...tables].join(', ')} begins as soon as the connector runs`;
  return [...views, { id: 'requested', message, since: new Date(requests[0].sinceMs).toISOString(), steps: [] }];
}

/** Completes the commands in an error, because a task does not know the address of its worker. */
export function withWorkerUrl(trace: string, url: string): string {
  return trace.replace(/`(naru repair [^`\n]+)`/g, (_, command) => `\`${command} --url ${url}\``);
}
