import { expect, test } from 'vitest';
import { importCircles } from './import-circles.ts';
import { layering } from './layering.ts';
import { layers } from './layers.ts';
import { sourceOf } from './repository.ts';

const found = (path: string, text: string): string => layering(sourceOf(path, text)).join('\n');

test.each([
  ['services/broker/src/log/a.ts', "import { x } from '../replication/partition.ts';", '../replication/partition.ts'],
  ['services/broker/src/log/a.ts', "import { x } from '@naru/coordinator-client';", '@naru/coordinator-client'],
  ['services/broker/src/log/a.ts', "type X = import('@naru/coordinator-client').X;", '@naru/coordinator-client'],
  ['services/broker/src/replication/core/a.ts', "import { x } from '../partition.ts';", '../partition.ts'],
  ['services/broker/src/replication/a.ts', "import { open } from 'node:fs/promises';", 'node:fs/promises'],
  ['services/client/src/a.ts', "import { x } from '../../broker/src/broker.ts';", '../../broker/src/broker.ts'],
  ['services/client/src/a.ts', "import lodash from 'lodash';", 'lodash: it is not a dependency of @naru/client'],
  ['services/client/src/a.ts', "import { x } from './consumer/consumer.ts';", './consumer/consumer.ts'],
  ['services/client/src/producer/a.ts', "import { x } from '../consumer/consumer.ts';", '../consumer/consumer.ts'],
  ['services/client/src/kafka/a.ts', "import { x } from '../client.ts';", '../client.ts'],
  ['tests/chaos/a.ts', "import { x } from '../../bench/report.ts';", '../../bench/report.ts'],
  ['bench/a.ts', "import { x } from '../tests/chaos/cells.ts';", '../tests/chaos/cells.ts'],
  ['tests/harness/a.ts', "import { x } from '../chaos/cells.ts';", '../chaos/cells.ts'],
])('%s may not have: %s', (path, text, imported) => {
  expect(found(path, text)).toContain(`${path}: may not import ${imported}`);
});

test.each([
  ['const t = Date.now();', 'Date.now'],
  ['setTimeout(() => {}, 1);', 'setTimeout'],
])('only the edges may call: %s', (text, call) => {
  expect(found('packages/raft/src/a.ts', text)).toBe(
    `packages/raft/src/a.ts:1: ${call} is ambient: use the runtime instead`,
  );
  expect(found('packages/runtime/src/a.ts', text)).toBe('');
});

test('the layers permit no circle between the folders of the broker or the SDK', () => {
  const permitted = new Map<string, string[]>();
  for (const [path, { within = [] }] of Object.entries(layers)) {
    const [, source, folder] = /^(services\/(?:broker|client)\/src\/)([^/]+)/.exec(path) ?? [];
    if (folder === undefined || within === 'anything') continue;
    const others = within.map((place) => place.split('/')[0]).filter((other) => other !== folder && other !== '.');
    const lines = permitted.get(`${source}${folder}`) ?? [];
    permitted.set(`${source}${folder}`, [...lines, ...others.map((other) => `import { x } from './${other}';`)]);
  }
  expect(permitted.get('services/client/src/consumer')).toContain("import { x } from './producer';");
  expect(importCircles([...permitted].map(([path, lines]) => sourceOf(path, lines.join('\n'))))).toEqual([]);
});

test('production code is in a layer', () => {
  expect(found('packages/nowhere/src/a.ts', '')).toContain('no layer in scripts/tidy/layers.ts contains it');
});

test('ignores allowed imports, comments and tests', () => {
  const text = "import { x } from '../log/partition-log.ts';\n// Date.now is not used\n";
  expect(found('services/broker/src/replication/a.ts', text)).toBe('');
  expect(found('services/broker/src/replication/a.test.ts', "import '../../../client/src/a.ts';\nDate.now();")).toBe(
    '',
  );
});
