import { interruptedStatus, interruption, runCommand } from '../../harness/command-line.ts';
import { type OneSeed, parseArguments, usage } from './arguments.ts';

/** The mutant must be injected before any module loads its file, so the other modules are imported later. */
async function playOne(options: OneSeed): Promise<boolean> {
  if (options.mutant !== undefined) {
    const { inject } = await import('../mutants/inject.ts');
    inject(options.mutant);
  }
  const { minimiseOne, playOnce } = await import('./one-seed.ts');
  return options.how === 'minimise' ? minimiseOne(options) : playOnce(options);
}

await runCommand(async () => {
  const options = parseArguments(process.argv.slice(2));
  switch (options.kind) {
    case 'help':
      console.log(usage);
      return 0;
    case 'one':
      interruption().addEventListener('abort', () => process.exit(interruptedStatus));
      return (await playOne(options)) ? 0 : 1;
    case 'sweep': {
      const { sweep } = await import('./sweep.ts');
      const signal = interruption();
      const isGood = await sweep(options, signal);
      return signal.aborted ? interruptedStatus : isGood ? 0 : 1;
    }
  }
});
