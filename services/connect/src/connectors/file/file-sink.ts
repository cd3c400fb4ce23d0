import { type FileHandle, open } from 'node:fs/promises';
import process from 'node:process';
import { type SinkConnector, sink } from '../../api/connector.ts';
import type { SinkRecord } from '../../api/record.ts';
import { javaText } from '../../data/java-text.ts';
import { jsonText } from '../../data/json.ts';

/** Appends the value of each record to a file as one line. */
export const FileStreamSink: SinkConnector = sink({
  config: {
    file: { type: 'string', doc: "The file to append to. The default is the worker's standard output." },
    format: {
      type: 'string',
      default: 'text',
      oneOf: ['text', 'json'],
      doc: 'How values are written: `text` is the form of the Java connector, such as `Struct{id=1}`.',
    },
  },
  async start({ config, task }) {
    const textOf = config.format === 'json' ? jsonText : javaText;
    const linesOf = (records: readonly SinkRecord[]): Buffer =>
      Buffer.from(`${records.map(({ value, valueSchema }) => textOf(value, valueSchema)).join('\n')}\n`);
    if (!config.file) return { put: (records) => print(linesOf(records)) };
    const file = await open(config.file, 'a+');
    const isRegular = (await file.stat()).isFile();
    let mayBeTorn = isRegular && task === 0;
    return {
      async put(records) {
        if (mayBeTorn) await endLastLine(file);
        mayBeTorn = false;
        const bytes = linesOf(records);
        // `appendFile` would divide the bytes, and the lines of several tasks could then be mixed.
        for (let written = 0; written < bytes.length; ) written += (await file.write(bytes, written)).bytesWritten;
      },
      flush: async () => (isRegular ? file.datasync() : undefined),
      stop: () => file.close(),
    };
  },
});

/** A crash or a full disk can leave a part of a line, which must not become the beginning of the next record. */
async function endLastLine(file: FileHandle): Promise<void> {
  const { size } = await file.stat();
  if (size === 0) return;
  // A second byte means that another task is writing.
  const { buffer, bytesRead } = await file.read(Buffer.alloc(2), 0, 2, size - 1);
  if (bytesRead === 1 && buffer[0] !== 0x0a) await file.write('\n');
}

function print(bytes: Buffer): Promise<void> {
  return new Promise((resolve, reject) => process.stdout.write(bytes, (error) => (error ? reject(error) : resolve())));
}
