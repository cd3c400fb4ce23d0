import { drawParameters, type RunsWithTransactions } from '../swarm/parameters.ts';
import { runSeed } from '../swarm/run.ts';

// Thousands of connections break in a run. Collecting a stack for each error would be wasted; `--seed` shows them.
Error.stackTraceLimit = 0;

/** A process that plays one seed after the other, as its parent requests. */
process.on('message', ([seed, transactions]: [number, RunsWithTransactions]) => {
  void runSeed(drawParameters(seed, transactions)).then((report) => process.send?.(report));
});
process.on('disconnect', () => process.exit());
// Ctrl-C reaches the whole process group. The parent decides what to do.
process.on('SIGINT', () => {});
