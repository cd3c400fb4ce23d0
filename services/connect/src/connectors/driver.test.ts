import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import manifest from '../../../../package.json' with { type: 'json' };
import { loadDriver } from './driver.ts';
import { driverVersions } from './driver-versions.ts';

test.each(Object.entries(driverVersions))('%s is an optional peer of the package', (name, oldest) => {
  expect(manifest).toMatchObject({
    peerDependencies: { [name]: `>=${oldest}` },
    peerDependenciesMeta: { [name]: { optional: true } },
  });
});

test.each([
  ['3.9.8', 1],
  ['3.10.0', 0],
  ['10.0.0', 0],
])('version %s of a driver that needs 3.10.0 loads with %i warnings', async (version, count) => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-driver-'));
  using _cwd = vi.spyOn(process, 'cwd').mockReturnValue(directory.path);
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  Reflect.set(driverVersions, 'some-driver', '3.10.0');
  onTestFinished(() => void Reflect.deleteProperty(driverVersions, 'some-driver'));
  const folder = join(directory.path, 'node_modules/some-driver');
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ version }));
  writeFileSync(join(folder, 'index.js'), 'exports.works = true;');
  for (const _ of [1, 2]) expect(await loadDriver('some-driver')).toMatchObject({ works: true });
  expect(warn).toHaveBeenCalledTimes(count);
});
