import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Violation } from './violation.ts';

const leftover = /-(delete|future)$|\.(cleaned|swap)$/;

/** After the recovery and a graceful shutdown, no unfinished deletion, move, repair or compaction may occupy a disk. */
export function checkLeftovers(runDirectory: string, brokers: readonly string[]): Violation[] {
  return brokers.flatMap((broker) =>
    readdirSync(join(runDirectory, broker))
      .filter((name) => /^data(-\d+)?$/.test(name))
      .flatMap((name) => readdirSync(join(runDirectory, broker, name), { recursive: true, encoding: 'utf8' }))
      .filter((path) => leftover.test(path))
      .map((path) => ({ rule: 'liveness', message: `${broker} has not removed ${path}` })),
  );
}
