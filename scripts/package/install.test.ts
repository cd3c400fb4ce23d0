import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { root } from './manifest.ts';

test('every dependency accepts Node 20, so that npm install prints no EBADENGINE warning there', () => {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')) as {
    packages: Record<string, { engines?: { node?: string } }>;
  };
  const acceptsNode20 = (range: string): boolean =>
    range.split('||').some((part) => /^(\*|>=? ?v?(1?\d|20)\b|[\^~]?20\b)/.test(part.trim()));
  expect(['>=22', '^18 || >=22.12', '^20.19.0 || >=22', '>= 8'].map(acceptsNode20)).toEqual([false, false, true, true]);
  const rejecting = Object.entries(packages).filter(
    ([path, { engines }]) => path.includes('node_modules/') && !acceptsNode20(engines?.node ?? '*'),
  );
  expect(rejecting.map(([path]) => path)).toEqual([]);
});

test('npm pack in a clone without dependencies says to install them', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'naru-clone-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const env = { PATH: process.env.PATH, npm_package_resolved: cwd };
  const { status, stderr } = spawnSync(process.execPath, [join(root, 'scripts/package/prepare.mjs')], {
    cwd,
    env,
    encoding: 'utf8',
  });
  expect([status, stderr]).toEqual([1, expect.stringContaining("Run 'npm install'")]);
});
