import process from 'node:process';
import { PassThrough } from 'node:stream';
import { type SourceConnector, type SourceItem, source } from '../../api/connector.ts';
import type { SourceFields } from '../../api/record.ts';
import type { Schema } from '../../data/schema.ts';
import { fileGaps, stopOrReport } from './file-gaps.ts';
import { type Chunk, follow, rotationSettings } from './follow.ts';
import { encodingProblem, type Line, LineSplitter, type TextConfig, textSettings } from './lines.ts';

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
    const { config, offsets, signal } = context;
    const partition = Object.freeze({ filename: config.file || 'standard input' });
    const chunks = config.file ? follow(config.file, offsets.get(partition), context) : readInput(config, signal);
    for await (const chunk of chunks) {
      if ('offset' in chunk) {
        yield [{ partition, offset: chunk.offset }];
        continue;
      }
      const { lines, name, offsetAt } = chunk;
      for (let next = 0; next < lines.length; ) {
        const poll = recordsOf(lines.slice(next, next + config['batch.size']), partition, offsetAt);
        next += poll.length;
        if (poll.length > 0) {
          yield poll;
          continue;
        }
        const line = lines[next++] as Line;
        const place = `${name}, the line before byte ${line.end}`;
        const problem = line.isMalformed ? encodingProblem : "it exceeds 'line.max.bytes': raise that setting";
        stopOrReport(context, { ...fileGaps.skipped, place }, problem);
        if (offsetAt) yield [{ partition, offset: offsetAt(line) }];
      }
    }
  },
});

/** Returns the records of the lines before the first invalid one. */
function recordsOf(
  lines: readonly Line[],
  partition: SourceFields,
  offsetAt: ((line: Line) => SourceFields) | undefined,
): SourceItem[] {
  const records: SourceItem[] = [];
  for (const line of lines) {
    const { text: value } = line;
    if (value === undefined || line.isMalformed) break;
    records.push(offsetAt ? { partition, offset: offsetAt(line), value, valueSchema } : { value, valueSchema });
  }
  return records;
}

async function* readInput(config: TextConfig, signal: AbortSignal): AsyncIterable<Chunk> {
  const splitter = new LineSplitter(config);
  const name = 'standard input';
  // The signal destroys only the copy, so that the next task can read on.
  for await (const bytes of process.stdin.pipe(new PassThrough({ signal })))
    yield { lines: splitter.push(bytes), name };
  yield { lines: splitter.end(), name };
}
