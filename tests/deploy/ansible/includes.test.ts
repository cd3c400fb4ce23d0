import { globSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { read, root } from '../../manual/pages.ts';

// For import_tasks, Ansible evaluates the path of the including task again, without facts and the inventory. That fails
// unless the variables are given with -e, as the tests often give them.
test('a file of tasks that an expression selects has no import_tasks', () => {
  const selected = globSync('deploy/ansible/roles/*/tasks/*.yml', { cwd: root }).flatMap((file) =>
    (read(file).match(/include_tasks: "\{\{.*/g) ?? [])
      .flatMap((line) => line.match(/(?<=')[\w-]+\.yml(?=')/g) ?? [])
      .map((name) => join(dirname(file), name)),
  );
  expect(selected).not.toEqual([]);
  expect(selected.filter((file) => read(file).includes('import_tasks:'))).toEqual([]);
});
