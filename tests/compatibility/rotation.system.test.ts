import { appendFileSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import type { SourceConnector } from '../../services/connect/src/api/connector.ts';
import type { SourceFields, SourceRecord } from '../../services/connect/src/api/record.ts';
import { installTimeoutMs, obtainProgram } from '../connect/harness/programs.ts';
import { DrivenSource, loadFileSource } from '../connect/rotation/driven-source.ts';
import { type Layout, LogSite } from '../connect/rotation/log-site.ts';
import { checkOutRelease, isInHistory } from './release-code.ts';
import { releases } from './releases.ts';

const release = releases['0.8.0'];

describe.skipIf(!isInHistory(release))('FileStreamSource and 0.8.0', () => {
  let logrotate: string;
  let released: SourceConnector;
  let current: SourceConnector;
  beforeAll(async () => {
    logrotate = await obtainProgram('logrotate', { debian: 'logrotate' });
    [released, current] = [await loadFileSource(checkOutRelease(release)), await loadFileSource()];
  }, installTimeoutMs);

  test.each(['create', 'copytruncate'] as const)('offsets continue in both directions with %s', async (method) => {
    const plain = { naming: 'numbers', compression: 'none', olddir: 'none', keep: 99 } as const;
    const layout: Layout = { ...plain, method, appends: true, hasHeader: false };
    using site = new LogSite(layout, logrotate);
    let offset: SourceFields | undefined;
    const values: unknown[] = [];
    const onItem = (item: SourceRecord): void => {
      offset = item.offset;
      if (item.value !== undefined) values.push(item.value);
    };
    const around = { elapsedMs: 0, onItem, onGap: () => expect.unreachable('there is no gap') };
    appendFileSync(site.path, 'old\n');
    await site.rotate();
    let written = 0;
    for (const rotations of [0, 0, 1, 1, 2, 2, 0, 0]) {
      const source = values.length === 0 || offset?.__files !== undefined ? released : current;
      for (let i = 0; i <= rotations; i++) {
        if (i > 0) await site.rotate();
        site.write(`${written++}\n`);
      }
      const task = new DrivenSource(source, { file: site.path }, offset, around);
      await task.untilAsleep();
      await task.stop();
      expect(values).toEqual(Array.from({ length: written }, (_, i) => `${i}`));
    }
  });
});
