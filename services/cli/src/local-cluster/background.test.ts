import { expect, test } from 'vitest';
import { argumentsIn } from './background.ts';

const program = '/Users/me/My Projects/naru/main.ts';

test.each([
  [['broker', 'stop']],
  [['broker', 'start', 'my files/server one.properties', '--override', 'broker.id=2', 'log.dirs=/a b']],
  [['broker', '--config', '/My Projects - old/node.properties', '--supervised']],
  [['coordinator', '--config=/My Projects/node.properties']],
])('the arguments %j are found in the output of ps', (argv) => {
  const line = `  512 /Users/me/My Projects/node ${program} ${argv.join(' ')}`;
  expect(argumentsIn(line, program)).toEqual([program, ...argv]);
  expect(argumentsIn(line, '/naru/main.ts')).toEqual([]);
});
