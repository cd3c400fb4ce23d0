import { drawParameters } from '../swarm/parameters.ts';
import { runSeed } from '../swarm/run.ts';
import { serveTasks } from './pool.ts';
import type { SeedTask } from './workers.ts';

serveTasks(({ id, transactions }: SeedTask) => runSeed(drawParameters(id, transactions)));
