import type { Clock } from '../clock.ts';
import { monotonicMs, wallMs } from './real-time.ts';

export const nodeClock: Clock = { monotonicMs, wallMs };
