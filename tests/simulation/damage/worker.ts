import { serveTasks } from '../sweep/pool.ts';
import type { DamageCheck } from './checks.ts';
import { DamageCases } from './play.ts';

const cases = new DamageCases();
serveTasks((check: DamageCheck) => cases.play(check.case));
