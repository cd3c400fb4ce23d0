import { parseOptions, runCommand, UsageError, wholeNumber } from '../../harness/command-line.ts';
import { checkService, formatFigures } from '../checkers/service.ts';
import { RunLog } from '../swarm/run-log.ts';
import { serviceFaultNames } from './faults.ts';
import { workloads } from './load.ts';
import { roles, ServiceStage } from './stage.ts';

function listOf<Name extends string>(text: string | undefined, names: readonly Name[]): readonly Name[] {
  const list = (text?.split(',').filter(Boolean) ?? names) as readonly Name[];
  const unknown = list.find((name) => !names.includes(name));
  if (unknown !== undefined) throw new UsageError(`'${unknown}' is not one of ${names.join(', ')}`);
  return list;
}

await runCommand(async () => {
  const text = { type: 'string' } as const;
  const values = parseOptions(process.argv.slice(2), {
    fault: text,
    seed: text,
    roles: text,
    workloads: text,
    time: text,
    trace: { type: 'boolean' },
  });
  const seed = wholeNumber('seed', values.seed ?? '1');
  const options = { seed, roles: listOf(values.roles, roles), workloads: listOf(values.workloads, workloads) };
  let status = 0;
  for (const fault of listOf(values.fault, serviceFaultNames)) {
    const stage = await new ServiceStage(options, new RunLog(values.trace ? console.log : undefined)).start();
    try {
      console.log(`${fault} of host ${stage.victim} at ${stage.sim.nowMs.toFixed(0)} ms`);
      const heal = stage.inject(fault);
      await stage.sim.runFor(wholeNumber('time', values.time ?? '12000'));
      console.log(formatFigures(stage.figures()).join('\n'));
      checkService(stage.figures());
      heal();
      await stage.finish();
    } catch (error) {
      console.log(String(error));
      status = 1;
    }
  }
  return status;
});
