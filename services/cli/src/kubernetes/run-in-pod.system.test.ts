import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { scriptFor } from './run-in-pod.ts';

test("a node's arguments reach the command as the kubelet expands them, and the shell runs none of them", () => {
  const literal = ['a b', `"'`, '`echo x`', '$(echo x)', '$ID', '\\', '*', '$(UNKNOWN)', 'User:CN=naru-{id};x\ny'];
  const script = scriptFor({ name: 'broker', args: ['id=$(ID).', '$$(ID)', ...literal] });
  const argv = ['-c', script.replace('exec naru', "printf '%s\\0'"), 'sh', '$(word)'];
  const printed = execFileSync('/bin/sh', argv, { env: { ID: '1 $(echo x)' }, encoding: 'utf8' });
  expect(printed.split('\0')).toEqual(['$(word)', 'id=1 $(echo x).', '$(ID)', ...literal, '']);
});
