import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { commands, tools } from './command-table.ts';
import { completables } from './commands/completion.ts';
import { completionScript } from './completion.ts';

const all = await completables(commands, tools);
const hasBash = spawnSync('bash', ['--version']).status === 0;

test.skipIf(!hasBash).each([
  ['naru top', 'topics'],
  ['naru help top', 'topics'],
  ['naru cluster sta', 'start status'],
  ['naru topics --list --boot', '--bootstrap-server'],
  ['bin/kafka-topics.sh --if', '--if-exists --if-not-exists'],
  ['kafka-leader-election --election-type = u', 'unclean'],
  ['zookeeper-server-start --d', '--daemon'],
  ['kafka-topics --command-config c', ''],
])('bash completes "%s"', (line, expected) => {
  const words = line.split(' ');
  const call = `COMP_WORDS=(${line}); COMP_CWORD=${words.length - 1}; _naru; echo "\${COMPREPLY[@]}"`;
  const input = `${completionScript('bash', all)}\n${call}\n`;
  expect(spawnSync('bash', { input, encoding: 'utf8' })).toMatchObject({ stdout: `${expected}\n`, stderr: '' });
});

test('the scripts for zsh and fish have the flags of the tools under both names', () => {
  expect(completionScript('zsh', all)).toMatch(/^#compdef naru .*kafka-topics kafka-topics\.sh.*--from-beginning/s);
  const fish = completionScript('fish', all).split('\n');
  expect(fish).toContain("complete -c kafka-topics -l create -d 'Create a topic'");
  expect(fish).toContain('complete -c kafka-topics.sh -w kafka-topics');
});
