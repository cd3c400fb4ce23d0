import { enableCompileCache } from 'node:module';
import { interruptedStatus, interruption, runCommand } from '../../harness/command-line.ts';
import { compiledPath } from '../sweep/pool.ts';
import { parseArguments, usage } from './arguments.ts';

await runCommand(async () => {
  const options = parseArguments(process.argv.slice(2));
  if (options.help) {
    console.log(usage);
    return 0;
  }
  enableCompileCache(compiledPath);
  // The mutant must be injected before any module loads its file, so the other modules are imported later.
  if (options.mutant !== undefined) (await import('../mutants/inject.ts')).inject(options.mutant);
  const { sweepDamage } = await import('./sweep.ts');
  const signal = interruption();
  const isGood = await sweepDamage(options, signal);
  return signal.aborted ? interruptedStatus : isGood ? 0 : 1;
});
