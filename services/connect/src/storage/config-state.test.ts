import fc from 'fast-check';
import { expect, it } from 'vitest';
import { ConfigState, configEntries } from './config-state.ts';
import type { Entry } from './state-log.ts';

/** Reads a log that has been compacted below an offset. */
function read(log: readonly Entry[], cleanedBelow = 0): ConfigState {
  const state = new ConfigState();
  for (const [offset, [key, value]] of log.entries()) {
    if (!log.slice(offset + 1, cleanedBelow).some(([later]) => later === key)) state.apply(key, value, offset);
  }
  return state;
}

it('has the same state after any compaction', () => {
  const names = ['a', 'a-0', 'task-a'];
  const change = fc.tuple(fc.constantFrom('put', 'tasks', 'stop', 'delete'), fc.constantFrom(...names), fc.nat(3));
  fc.assert(
    fc.property(fc.array(change, { maxLength: 30, size: 'max' }), fc.nat(80), (changes, cleanedBelow) => {
      const log: Entry[] = [];
      for (const [kind, name, count] of changes) {
        const state = read(log);
        const config = { at: String(log.length) };
        if (kind === 'put' || !state.connectors.has(name)) log.push(configEntries.connector(name, config));
        else if (kind === 'stop') log.push(configEntries.target(name, 'STOPPED'));
        else if (kind === 'delete') log.push(...configEntries.deletion(name, state.tasksOf(name)));
        else log.push(...configEntries.tasks(name, Array(count).fill(config), state.tasksOf(name)));
      }
      const view = (state: ConfigState): unknown =>
        names.map((name) => [state.connectors.get(name), state.targetOf(name), state.tasksOf(name)]);
      expect(view(read(log, cleanedBelow))).toEqual(view(read(log)));
    }),
  );
});

it('never mixes the tasks of an interrupted write with committed tasks', () => {
  const old = [{ v: 'old' }, { v: 'old' }];
  const log: Entry[] = [
    configEntries.connector('a', {}),
    ...configEntries.tasks('a', old, { configs: [], version: -1 }),
    ['task-a-0', { properties: { v: 'new' } }],
  ];
  expect(read(log).tasksOf('a').configs).toEqual(old);
  expect(read(log, log.length).tasksOf('a').configs).toEqual([]);
  expect(read(log).isIncomplete('a')).toBe(true);
});
