export * from './alarm.ts';
export * from './deadlines.ts';
export * from './handshake-queue.ts';
export * from './limits.ts';
export * from './peer-timers.ts';
export * from './turn-end.ts';
export * from './turn-scheduler.ts';
