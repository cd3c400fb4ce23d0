import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { alertCases } from './alert-cases.ts';
import { shippedRules } from './alert-series.ts';

const root = join(import.meta.dirname, '../../..');

test('each alert links to the section of the manual that says what to do', () => {
  const rules = readFileSync(join(root, 'deploy/monitoring/rules/naru.yml'), 'utf8');
  const alerts = Array.from(rules.matchAll(/- alert: (\w+)/g), ([, name]) => name as string);
  const links = Array.from(rules.matchAll(/runbook: (\S+)/g), ([, link]) => link);
  const headings = readFileSync(join(root, 'docs/operations/alerts.md'), 'utf8').matchAll(/^### (Naru\w+)$/gm);
  expect(alerts.length).toBeGreaterThan(0);
  expect(links).toEqual(alerts.map((name) => `docs/operations/alerts.md#${name.toLowerCase()}`));
  expect(Array.from(headings, ([, name]) => name)).toEqual(alerts);
});

test('each alert has a case for promtool', () => {
  const covered = Object.keys(alertCases).filter((name) => alertCases[name]?.length);
  expect(covered.sort()).toEqual(
    shippedRules()
      .map(({ alert }) => alert)
      .sort(),
  );
});
