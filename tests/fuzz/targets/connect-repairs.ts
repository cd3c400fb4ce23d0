import assert from 'node:assert';
import { repairCommand } from '../../../services/connect/src/api/repairs.ts';
import { parseWarning } from '../../../services/connect/src/repairs/notes.ts';
import { parseRepair } from '../../../services/connect/src/repairs/repair-log.ts';
import { type FuzzTarget, textSeeds } from '../target.ts';

/** The announcement of a repair, or a stored warning. */
export const target: FuzzTarget = {
  seeds: textSeeds(
    '{"topic":"t","topicId":"x","id":7,"connector":"c","tables":["public.t"],"start":[0,12],"end":[3,12]}',
    '{"id":"rows:t","message":"differs","steps":[{"kind":"sql","text":"SELECT"}],"repair":["public.t"]}',
  ),
  check: (input) => {
    const [repair, warning] = [parseRepair(input.toString()), parseWarning(input.toString())];
    if (repair) assert.ok([repair.id, ...repair.start, ...(repair.end ?? [])].every((number) => BigInt(number) >= 0n));
    if (warning) {
      const texts = [
        warning.message,
        repairCommand('c', warning.repair),
        ...(warning.steps ?? []).map(({ text }) => text),
      ];
      assert.ok(texts.every((text) => typeof text === 'string'));
    }
    return (repair ?? warning) !== undefined;
  },
};
