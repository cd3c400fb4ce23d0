import { expect, it } from 'vitest';
import { type Properties, source } from '../../../services/connect/src/index.ts';
import { simulate } from './simulated-worker.ts';

const tolerant = { 'errors.tolerance': 'all', 'errors.log.enable': 'true', 'errors.log.include.messages': 'true' };

/** Returns the log and the traces of a source whose only record is too large. */
async function outputOf(fields: string, settings: Properties): Promise<string> {
  const connector = source({
    config: {},
    async *read() {
      yield { key: { ssn: 'sesame' }, value: 'x'.repeat(1_100_000) };
    },
  });
  const mask = { transforms: 'a', 'transforms.a.type': 'MaskField$Key', 'transforms.a.fields': fields };
  const { sim, task, worker } = await simulate(connector, { ...mask, ...settings });
  await sim.runFor(2_000);
  return worker.logs() + JSON.stringify(task.statuses);
}

it.each([{}, tolerant])('does not show a masked key when its record fails, with %o', async (settings) => {
  const output = await outputOf('ssn', settings);
  expect(output).toContain('max.request.size');
  expect(output).not.toContain('sesame');
});

it('does not skip the records of a misconfigured transform', async () => {
  const output = await outputOf('SSN', tolerant);
  expect(output).toContain('RESTARTING');
  expect(output).not.toContain('skipped a record');
});
