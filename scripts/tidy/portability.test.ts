import { expect, test } from 'vitest';
import { unportable } from './portability.ts';
import { repositoryOf } from './repository.ts';

test('finds folders that differ only in case, and a URL that is used as a path', () => {
  const read = (file: string): string => `new URL('a', import.meta.url).${file === 'log/a.ts' ? 'pathname' : 'href'}`;
  expect(unportable(repositoryOf(['log/a.ts', 'Log/b.ts'], read))).toEqual([
    expect.stringContaining('log and Log differ only in case'),
    expect.stringMatching(/^log\/a.ts: .*fileURLToPath/),
  ]);
});
