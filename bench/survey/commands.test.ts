import { expect, test } from 'vitest';
import { commands, tools } from '../../services/cli/src/command-table.ts';
import { clusterScenes } from './commands/cluster-scenes.ts';
import { hostScenes } from './commands/host-scenes.ts';
import { commandOf } from './commands/scene.ts';
import { untimedCommands } from './commands.ts';

const steps = [...clusterScenes, ...hostScenes].flatMap((scene) => scene.steps);
const operations = steps.map(({ operation }) => operation);

test('each command is timed, or has a reason why it is not', () => {
  const covered = [...new Set(steps.map(commandOf)), ...Object.keys(untimedCommands)];
  expect(covered.sort()).toEqual(Object.keys(commands).sort());
});

test("the action behind each of Kafka's tools is timed", () => {
  const isTimed = (words: string): boolean => operations.some((operation) => `${operation} `.startsWith(`${words} `));
  expect(Object.values(tools).filter((words) => !isTimed(words))).toEqual([]);
});

test('no two steps have the same name', () => {
  expect(operations).toEqual([...new Set(operations)]);
});
