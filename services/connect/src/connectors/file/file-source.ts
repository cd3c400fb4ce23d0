import process from 'node:process';
import { PassThrough } from 'node:stream';
import { type SourceConnector, type SourceItem, source } from '../../api/connector.ts';
import { DataError } from '../../api/errors.ts';
import type { Schema } from '../../data/schema.ts';
import { fileGaps } from './file-gaps.ts';
import { type Chunk, follow, rotationSettings } from './follow.ts';
import { LineSplitter, type TextConfig, textSettings } from './lines.ts';

const valueSchema: Schema = { type: 'string' };

/** Writes each line of a file to a topic, and follows the file as it grows. */
export const FileStreamSource: SourceConnector = source({
  config: {
    file: { type: 'string', doc: "The file to read. The default is the worker's standard input." },
    topic: { type: 'string', required: true, doc: 'The topic to write to.' },
    'batch.size': { type: 'int', default: 2_000, min: 1, doc: 'The maximum number of lines in one poll.' },
    ...rotationSettings,
    ...textSettings,
  },
  supportsExactlyOnce: ({ file }) => Boolean(file),
  async *read(context) {
    const { config, offsets, errors, warnings, signal } = context;
    const partition = { filename: config.file || 'standard input' };
    const chunks = config.file ? follow(config.file, offsets.get(partition), context) : readInput(config, signal);
    // A file with the wrong encoding has invalid bytes in many lines, so only the first of each file is reported.
    let lastInvalid: { readonly name: string; readonly end: number } | undefined;
    for await (const chunk of chunks) {
      if ('offset' in chunk) {
        yield [{ partition, offset: chunk.offset }];
        continue;
      }
      const { lines, name, offsetAt } = chunk;
      const poll: SourceItem[] = [];
      for (const line of lines) {
        const { text: value, isMalformed, end } = line;
        if (isMalformed) {
          if (lastInvalid?.name !== name || end <= lastInvalid.end)
            warnings?.reportGap({ ...fileGaps.invalidBytes, place: `${name}, first in the line before byte ${end}` });
          lastInvalid = { name, end };
        }
        if (value === undefined || poll.length === config['batch.size']) yield poll.splice(0);
        const offset = offsetAt?.(line);
        if (value !== undefined) poll.push(offset ? { partition, offset, value, valueSchema } : { value, valueSchema });
        else {
          const problem = `the line before byte ${end} of ${name} exceeds line.max.bytes`;
          errors.report(new DataError(problem));
          warnings?.reportGap({ ...fileGaps.skipped, place: problem });
          if (offset) poll.push({ partition, offset });
        }
      }
      yield poll;
    }
  },
});

async function* readInput(config: TextConfig, signal: AbortSignal): AsyncIterable<Chunk> {
  const splitter = new LineSplitter(config);
  const name = 'standard input';
  // The signal destroys only the copy, so that the next task can read on.
  for await (const bytes of process.stdin.pipe(new PassThrough({ signal })))
    yield { lines: splitter.push(bytes), name };
  yield { lines: splitter.end(), name };
}
