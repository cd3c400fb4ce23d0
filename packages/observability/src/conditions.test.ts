import { beforeEach, expect, test } from 'vitest';
import { Conditions, type Notice } from './conditions.ts';
import { silentLogger } from './logger.ts';
import { Metrics } from './metrics/index.ts';

const table = {
  'disk-full': { severity: 'error', over: 'the disk has room again' },
  'peer-away': { severity: 'warning', over: 'the peer is back' },
} as const;

/** A clock and timers that advance only when `run` is called. */
class World {
  nowMs = 0;
  readonly #timers = new Set<{ readonly atMs: number; readonly callback: () => void }>();
  readonly clock = { monotonicMs: () => this.nowMs, wallMs: () => 1_000_000 + this.nowMs };
  readonly timers = {
    after: (delayMs: number, callback: () => void) => {
      const timer = { atMs: this.nowMs + delayMs, callback };
      this.#timers.add(timer);
      return { cancel: () => void this.#timers.delete(timer) };
    },
  };

  get timerCount(): number {
    return this.#timers.size;
  }

  run(durationMs: number): void {
    for (const endMs = this.nowMs + durationMs; this.nowMs < endMs; ) {
      this.nowMs += 100;
      for (const timer of [...this.#timers]) {
        if (timer.atMs <= this.nowMs && this.#timers.delete(timer)) timer.callback();
      }
    }
  }
}

let world: World;
let metrics: Metrics;
let notices: Notice[];
let conditions: Conditions<keyof typeof table>;
let trouble: string | undefined;

beforeEach(() => {
  world = new World();
  metrics = new Metrics();
  notices = [];
  trouble = undefined;
  const { clock, timers } = world;
  const onNotice = (notice: Notice) => notices.push(notice);
  conditions = new Conditions(table, { clock, timers, logger: silentLogger, metrics, onNotice });
  conditions.watch('disk-full', { trouble: () => trouble });
});

const lines = () => notices.map(({ line }) => line);

test('a condition is reported within a second with its cause, and again when it has cleared', () => {
  world.run(5_000);
  expect(lines()).toEqual([]);
  trouble = '/data is full';
  world.run(1_000);
  expect(lines()).toEqual(['/data is full']);
  expect(conditions.current).toMatchObject([{ name: 'disk-full', severity: 'error', text: '/data is full' }]);
  expect(metrics.format()).toContain('naru_condition{condition="disk-full"} 1');
  world.run(3_000);
  trouble = undefined;
  world.run(1_000);
  expect(lines()).toEqual(['/data is full', 'the disk has room again (after 4 s)']);
  expect(notices.at(-1)?.conditions).toEqual([]);
  expect(metrics.format()).toContain('naru_condition{condition="disk-full"} 0');
});

test('a persisting condition is reported again at growing intervals', () => {
  trouble = 'full';
  world.run(3_600_000);
  expect(lines().slice(0, 3)).toEqual(['full', 'full (for 15 s)', 'full (for 45 s)']);
  expect(lines().length).toBeGreaterThan(8);
  expect(lines().length).toBeLessThan(14);
});

test('a condition that has cleared by the next check, such as an election, is not reported', () => {
  for (let i = 0; i < 20; i++) {
    trouble = 'no leader';
    world.run(400);
    trouble = undefined;
    world.run(600);
  }
  expect(lines()).toEqual([]);
});

test('errors are listed before warnings, with the latest text', () => {
  conditions.watch('peer-away', { trouble: () => 'peer 2 is away' });
  world.run(2_000);
  trouble = 'full';
  world.run(1_000);
  trouble = 'fuller';
  world.run(1_000);
  expect(conditions.current.map(({ text }) => text)).toEqual(['fuller', 'peer 2 is away']);
  expect(lines()).toEqual(['peer 2 is away', 'full']);
});

test('close cancels the timer', () => {
  conditions.close();
  expect(world.timerCount).toBe(0);
});
