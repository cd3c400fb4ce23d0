import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { compileShim, ShimControl } from '../../harness/faults/preload-shim.ts';
import { filesBelow, losePower } from './power-loss.ts';

const directory = mkdtempSync(join(tmpdir(), 'naru-chaos-power-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

const { library: shim } = compileShim(directory);

describe.skipIf(shim === undefined)('the preloaded shim', () => {
  function script(control: ShimControl, text: string): string {
    return spawnSync(process.execPath, ['-e', text], {
      env: { ...process.env, ...control.environment },
      encoding: 'utf8',
      cwd: control.disk.data,
    }).stdout;
  }

  function newNode(): ShimControl {
    return new ShimControl(shim as string, mkdtempSync(join(directory, 'node-')), true);
  }

  /** Runs the steps in a directory with the durable file `a`, which is open as `a`. Returns the surviving files. */
  function afterPowerLoss(steps: string, contents = 'old', dice?: () => number): Record<string, string> {
    const control = newNode();
    const { data } = control.disk;
    writeFileSync(join(data, 'a'), contents);
    const printed = script(
      control,
      `const { open, mkdir, rename, rm, writeFile, constants } = fs.promises;
       const sync = (path) => fs.fsyncSync(fs.openSync(path));
       const parts = [Buffer.from('x'), Buffer.from('y')];
       open('a', 'r+').then(async (a) => { ${steps}; console.log('done'); });`,
    );
    expect(printed).toBe('done\n');
    losePower(control.disk, dice);
    return Object.fromEntries(filesBelow(data).map((path) => [relative(data, path), readFileSync(path, 'utf8')]));
  }

  test.each([
    [`await a.write('er', 3); await a.datasync(); await a.write('!', 5)`, { a: 'older' }],
    [`await a.write('n', 0); await a.datasync(); await a.write('ew', 1); fs.writeSync(a.fd, 'next')`, { a: 'nld' }],
    ['await a.writev(parts, 2); fs.writevSync(a.fd, parts)', { a: 'old' }],
    [`await a.truncate(1); await writeFile('a', 'longer')`, { a: 'old' }],
    [`await a.truncate(1); sync('a'); await a.write('ne', 1)`, { a: 'o' }],
    [`await a.write('n'); await (await open('a', constants.O_DSYNC | 1)).writev(parts, 2)`, { a: 'olxy' }],
    [`await writeFile('b', 'new'); sync('b'); await rename('b', 'a')`, { a: 'old' }],
    [`await writeFile('b', 'new'); await rename('b', 'a'); sync('.')`, { a: '' }],
    [`await writeFile('b', 'new'); sync('b'); await rename('b', 'a'); sync('.')`, { a: 'new' }],
    [`await rm('a'); await mkdir('d'); await writeFile('d/b', 'new'); sync('d/b'); sync('d')`, { a: 'old' }],
    [`await mkdir('d'); await rename('a', 'd/a'); sync('d'); sync('.'); await rename('d', 'e')`, { 'd/a': 'old' }],
  ])('row 61: only synced changes survive: %s', (steps, files) => {
    expect(afterPowerLoss(steps)).toEqual(files);
  });

  test('a partial loss keeps some of the renames, overwritten sectors and appended bytes', () => {
    const rolls = [0.5, 0.5, 0.9, 0];
    const steps = `await a.write('n'.repeat(1_028)); await rename('a', 'b'); await rename('b', 'c')`;
    expect(afterPowerLoss(steps, 'o'.repeat(1_024), () => rolls.shift() ?? 0.9)).toEqual({
      b: 'o'.repeat(512) + 'n'.repeat(514),
    });
  });

  test('row 61: synced data of a store survives when all unsynced renames and removals are undone', () => {
    const control = newNode();
    const runtime = JSON.stringify(new URL('../../../packages/runtime/src/node/index.ts', import.meta.url).href);
    const withStore = (text: string) =>
      script(
        control,
        `import(${runtime}).then(async ({ createNodeRuntime }) => {
           const store = await createNodeRuntime().stores.open('${control.disk.data}/store');
           ${text}
         }).catch((error) => { console.log(error.message); process.exit(1); });`,
      );
    for (let round = 0; round < 3; round++) {
      const kept = `const value = await store.get('key'); console.log(String(value ?? 'nothing'));`;
      const write = `await store.batch([{ kind: 'put', key: 'key', value: Buffer.from('${round}') }], { sync: true });`;
      expect(withStore(`${kept} ${write} process.kill(process.pid, 'SIGKILL');`)).toBe(
        round === 0 ? 'nothing\n' : `${round - 1}\n`,
      );
      losePower(control.disk);
    }
  });

  test.each([`open('a', 'w').then((f) => f.datasync())`, `writeFile('a', 'x', { flag: 'as' })`])(
    'row 56: makes syncs fail with EIO: %s',
    (call) => {
      const control = newNode();
      control.setSyncs({ fails: true, delayMs: 0 });
      const printed = script(
        control,
        `fs.promises.${call}.then(() => console.log('synced'), (e) => console.log(e.code));`,
      );
      expect(printed).toBe('EIO\n');
    },
  );

  test('changes the wall clock, but not the monotonic clock', () => {
    const control = newNode();
    const aheadMs = 3_000_000;
    control.setClock(aheadMs);
    const [wallMs, monotonicMs] = script(control, 'console.log(Date.now(), Number(process.hrtime.bigint() / 1000000n))')
      .split(' ')
      .map(Number) as [number, number];
    expect(wallMs - Date.now()).toBeGreaterThan(aheadMs / 2);
    expect(monotonicMs - Number(process.hrtime.bigint() / 1_000_000n)).toBeLessThan(aheadMs / 2);
  });
});
