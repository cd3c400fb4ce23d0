import { serveTasks } from '../sweep/pool.ts';
import { playCase, type ServiceCase } from './run.ts';

serveTasks((task: ServiceCase) => playCase(task));
