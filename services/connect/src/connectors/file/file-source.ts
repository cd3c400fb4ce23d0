import process from 'node:process';
import { PassThrough } from 'node:stream';
import { type SourceConnector, type SourceItem, source } from '../../api/connector.ts';
import { DataError } from '../../api/errors.ts';
import type { Schema } from '../../data/schema.ts';
import { type Chunk, follow } from './follow.ts';
import { LineSplitter, type TextConfig, textSettings } from './lines.ts';

const valueSchema: Schema = { type: 'string' };

/** Writes each line of a file to a topic, and follows the file as it grows. */
export const FileStreamSource: SourceConnector = source({
  config: {
    file: { type: 'string', doc: "The file to read. The default is the worker's standard input." },
    topic: { type: 'string', required: true, doc: 'The topic to write to.' },
    'batch.size': { type: 'int', default: 2_000, min: 1, doc: 'The maximum number of lines in one poll.' },
    ...textSettings,
  },
  supportsExactlyOnce: ({ file }) => Boolean(file),
  async *read(context) {
    const { config, offsets, errors, log, signal } = context;
    const partition = { filename: config.file || 'standard input' };
    const chunks = config.file ? follow(config.file, offsets.get(partition), context) : readInput(config, signal);
    let hasWarned = false;
    for await (const { lines, file } of chunks) {
      const poll: SourceItem[] = [];
      for (const line of lines) {
        const { text: value, isMalformed, end } = line;
        if (isMalformed && !hasWarned) {
          log.warn(
            { ...partition, position: end },
            "bytes that are not UTF-8 are replaced with U+FFFD: set 'encoding'",
          );
          hasWarned = true;
        }
        if (value === undefined || poll.length === config['batch.size']) yield poll.splice(0);
        const offset = file?.offsetAt(line);
        if (value !== undefined) poll.push(offset ? { partition, offset, value, valueSchema } : { value, valueSchema });
        else {
          errors.report(new DataError(`the line before byte ${end} of ${partition.filename} exceeds line.max.bytes`));
          if (offset) poll.push({ partition, offset });
        }
      }
      yield poll;
    }
  },
});

async function* readInput(config: TextConfig, signal: AbortSignal): AsyncIterable<Chunk> {
  const splitter = new LineSplitter(config);
  // The signal destroys only the copy, so that the next task can read on.
  for await (const bytes of process.stdin.pipe(new PassThrough({ signal }))) yield { lines: splitter.push(bytes) };
  yield { lines: splitter.end() };
}
