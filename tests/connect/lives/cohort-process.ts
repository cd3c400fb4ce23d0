// Runs the seeds of one cohort, and prints their outcomes. Its broker must not share an event loop with other sites.
import { runCohort } from './cohort.ts';

const [seeds = '', without = ''] = process.argv.slice(2);
console.log(JSON.stringify(await runCohort(seeds.split(',').map(Number), without.split(','))));
