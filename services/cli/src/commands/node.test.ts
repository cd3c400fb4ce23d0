import { execFile } from 'node:child_process';
import { expect, test } from 'vitest';

test('the process exits when the node has stopped, even with open handles: after a fatal error it must not keep serving', async () => {
  const script = `
    import { nodeCommand } from ${JSON.stringify(new URL('node.ts', import.meta.url).href)};
    const main = async () => {
      setInterval(() => {}, 1_000);
      return 3;
    };
    await nodeCommand('broker', async () => ({ main })).run([]);
  `;
  const status = await new Promise((resolve) => {
    // The timeout only kills a child that does not exit.
    const options = { timeout: 30_000 };
    execFile(process.execPath, ['--input-type=module', '-e', script], options, (error) => resolve(error?.code));
  });
  expect(status).toBe(3);
});
