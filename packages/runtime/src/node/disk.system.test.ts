import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { createNodeRuntime } from './index.ts';

test.runIf(existsSync('/dev/full'))('an append to a full device fails and leaves the size unchanged', async () => {
  const file = await createNodeRuntime().disk.open('/dev/full');
  expect(() => file.append([Buffer.from('a'), Buffer.from('b')])).toThrow('no space left on device');
  expect(file.size).toBe(0);
  await file.close();
});
