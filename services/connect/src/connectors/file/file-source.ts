import { createReadStream, existsSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { type SourceConnector, source } from '../../api/connector.ts';
import type { Schema } from '../../data/schema.ts';

const valueSchema: Schema = { type: 'string' };

/** Writes each line of a file to a topic, and follows the file as it grows. */
export const FileStreamSource: SourceConnector = source({
  config: {
    file: { type: 'string', required: true, doc: 'The file to read.' },
    topic: { type: 'string', required: true, doc: 'The topic to write to.' },
    'batch.size': { type: 'int', default: 2_000, min: 1, doc: 'The maximum number of lines in one poll.' },
  },
  supportsExactlyOnce: () => true,
  async *read({ config, offsets, signal }) {
    const partition = { filename: config.file };
    let position = Number(offsets.get(partition)?.position ?? 0);
    for (; ; await delay(100, undefined, { signal })) {
      if (!existsSync(config.file)) continue;
      let rest = Buffer.alloc(0);
      for await (const chunk of createReadStream(config.file, { start: position })) {
        rest = Buffer.concat([rest, chunk]);
        const records = [];
        for (let end = rest.indexOf(10); end >= 0; end = rest.indexOf(10)) {
          position += end + 1;
          records.push({ partition, offset: { position }, value: rest.toString('utf8', 0, end), valueSchema });
          rest = rest.subarray(end + 1);
        }
        yield records;
      }
    }
  },
});
