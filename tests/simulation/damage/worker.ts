import { serveTasks } from '../sweep/pool.ts';
import { DamageCases } from './play.ts';
import type { DamageCheck } from './sweep.ts';

const cases = new DamageCases();
serveTasks((check: DamageCheck) => cases.playAndShrink(check.case));
