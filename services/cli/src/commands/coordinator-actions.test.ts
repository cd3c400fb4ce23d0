import { expect, onTestFinished, test, vi } from 'vitest';
import { CommandError } from '../command.ts';
import { withCopies } from './coordinator-actions.ts';

test('a restore that cannot write to the temporary directory names the cause and the fix', async () => {
  // A file stands in for a read-only directory, because permissions do not restrict root.
  vi.stubEnv('TMPDIR', import.meta.filename);
  onTestFinished(() => void vi.unstubAllEnvs());
  const result = withCopies(() => expect.unreachable());
  await expect(result).rejects.toThrow(CommandError);
  await expect(result).rejects.toThrow(`cannot write to the temporary directory ${import.meta.filename} (ENOTDIR`);
  await expect(result).rejects.toThrow('set TMPDIR to a writable directory');
});
