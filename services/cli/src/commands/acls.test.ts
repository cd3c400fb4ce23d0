import { expect, test } from 'vitest';
import { coordinatorsOf, flags, patternsOf, remarksOnNames } from '../acls/acl-flags.ts';
import { parseFlags } from '../flags.ts';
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

const valuesOf = (line: string) => parseFlags(flags, line.split(' ')).values;

test.each([
  ['--group app.* --resource-pattern-type prefixed', /--group 'app' --resource-pattern-type prefixed$/],
  ['--group * --resource-pattern-type prefixed', /with the pattern type literal$/],
  ['--deny-principal User:app-*', /compared literally/],
  ['--topic * --group g --allow-principal User:* --allow-host *', /^$/],
])('warns about a name that is no wildcard: %s', (line, warning) => {
  expect(remarksOnNames(valuesOf(line)).join('\n')).toMatch(warning);
});

test('accepts the name of the cluster and the address of ZooKeeper', () => {
  const values = valuesOf('--authorizer-properties zookeeper.connect=zk:2181 --cluster kafka-cluster');
  expect(coordinatorsOf(values)).toBe('zk:2181');
  expect(patternsOf(values)).toEqual([{ type: 'cluster', name: 'kafka-cluster', patternType: 'literal' }]);
});
