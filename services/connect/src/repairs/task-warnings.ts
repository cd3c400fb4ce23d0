import { repairCommand } from '../api/repairs.ts';
import type { Warning, Warnings } from '../api/warnings.ts';
import type { GapScope, TaskGaps } from './task-gaps.ts';

/** A repeated call reaches the store again after this time, because another task may have undone it. */
const repeatMs = 2_000;
/** A message may quote a value. */
const messageLengthMax = 4_096;

/** Returns the warnings of a task's context. Its calls take effect in their order. */
export function taskWarnings({ host, secrets, log, spec, environment }: GapScope, gaps: TaskGaps): Warnings {
  const { clock } = environment.runtime;
  const recent = new Map<string, { readonly text: string; readonly stored: Promise<void> }>();
  let forgetAtMs = 0;
  let turn: Promise<unknown> = Promise.resolve();

  const store = async (id: string, warning: Warning | null): Promise<void> => {
    if (!(await host.setWarning(id, warning))) return;
    if (warning === null) return log.info({ warning: id }, 'a warning has ended');
    const steps = (warning.steps ?? []).map(({ text }) => text);
    if (warning.repair) steps.push(repairCommand(spec.connector, warning.repair));
    log.warn({ warning: id, steps }, warning.message);
  };
  const set = (id: string, warning: Warning | null): Promise<void> => {
    if (clock.monotonicMs() >= forgetAtMs) {
      recent.clear();
      forgetAtMs = clock.monotonicMs() + repeatMs;
    }
    const text = JSON.stringify(warning);
    const last = recent.get(id);
    if (last?.text === text) return last.stored;
    const stored = turn.then(() => store(id, warning));
    turn = stored.catch(() => recent.delete(id));
    recent.set(id, { text, stored });
    return stored;
  };
  return {
    raise: ({ id, message, steps, repair }) =>
      set(id, {
        id,
        message: secrets.redact(message).slice(0, messageLengthMax),
        steps: steps?.map(({ kind, text }) => ({ kind, text: secrets.redact(text) })),
        repair,
      }),
    clear: (id) => set(id, null),
    reportGap: (gap) => gaps.report(gap),
    clearGap: (id, place) => gaps.clear(id, place),
    // A connector may clear all listed warnings that it does not know.
    list: () => turn.then(async () => (await host.readNotes()).warnings.filter(({ id }) => !id.startsWith('gap:'))),
  };
}
