import { expect, test } from 'vitest';
import { command } from './acls.ts';

test.each([
  [['--topic', 'a'], 'specify exactly one of --list, --add, --remove'],
  [['--add', '--allow-principal', 'User:a'], 'specify a resource: --topic, --group, --transactional-id or --cluster'],
  [['--add', '--topic', 'a'], '--add needs --allow-principal or --deny-principal'],
  [
    ['--add', '--group', 'a', '--allow-principal', 'User:a', '--operation', 'Write'],
    'the resource type group has only',
  ],
  [
    ['--add', '--topic', 'a', '--allow-principal', 'User:a', '--operation', 'Reed'],
    '--operation must be one of All, Read',
  ],
  [['--remove', '--topic', 'a', '--resource-pattern-type', 'some'], '--resource-pattern-type must be literal'],
  [['--add', '--producer', '--group', 'a', '--allow-principal', 'User:a'], '--producer needs --topic'],
  [['--list', '--allow-principal', 'User:a'], '--principal selects a principal'],
])('%j is rejected', async (argv, message) => {
  // Fails before the client connects.
  await expect(command.run(['--bootstrap-server', 'localhost:1', ...argv])).rejects.toThrow(message);
});
