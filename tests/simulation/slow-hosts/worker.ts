import { serveTasks } from '../sweep/pool.ts';
import { play, type Run } from './cases.ts';

serveTasks(async (run: Run) => ({ ...(await play(run)), cluster: undefined }));
