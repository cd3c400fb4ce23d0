// A worker process. All of them append `KEY NUMBER EVENT` to one file, which therefore has the order of the events.
import { openSync, writeSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';

const [bootstrapServers = '', path = ''] = process.argv.slice(2);
const file = openSync(path, 'a');
const options = { groupId: 'q', topics: ['q'], orderBy: 'key', concurrency: 16 } as const;

new Client({ bootstrapServers, logger: false }).worker(options, async ({ key, value, offset }, { attempt }) => {
  writeSync(file, `${key} ${value} start\n`);
  await delay(10);
  if (offset % 100n === 7n && attempt === 1) throw new Error('the job fails once');
  writeSync(file, `${key} ${value} end\n`);
});
