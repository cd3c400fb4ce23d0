import { type FileHandle, open } from 'node:fs/promises';
import process from 'node:process';
import type { Writable } from 'node:stream';
import { type SinkConnector, sink } from '../../api/connector.ts';
import { RetriableError } from '../../api/errors.ts';
import { javaText } from '../../data/java-text.ts';
import { jsonText } from '../../data/json.ts';
import { readable } from '../../data/readable.ts';

const bufferBytes = 1_048_576;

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
    let { output, regular } = await openOutput(config.file);
    let lastWrite: Promise<unknown> | undefined;
    const drain = async (): Promise<void> => {
      const error = output.errored ?? (await lastWrite);
      if (error) throw error;
    };
    return {
      async put(records) {
        if (lastWrite === undefined && regular !== undefined && task === 0) await endLastLine(regular);
        if (output.errored || output.writableLength > bufferBytes) await drain();
        const lines = records.map(({ value, valueSchema }) => textOf(readable(value, valueSchema), valueSchema));
        lines.push('');
        lastWrite = new Promise((resolve) => output.write(lines.join('\n'), resolve));
      },
      idle: drain,
      async flush() {
        await drain();
        await regular?.datasync();
        if (lastWrite === undefined || (await regular?.stat())?.nlink !== 0) return;
        const deleted = output;
        ({ output, regular } = await openOutput(config.file));
        deleted.destroy();
        lastWrite = undefined;
        throw new RetriableError(`${config.file} was deleted, so the records since the last commit are written again`);
      },
      stop: () => (config.file ? void output.destroy() : undefined),
    };
  },
});

async function openOutput(path: string | undefined): Promise<{ output: Writable; regular: FileHandle | undefined }> {
  if (!path) return { output: process.stdout, regular: undefined };
  const file = await open(path, 'a+');
  const regular = (await file.stat()).isFile() ? file : undefined;
  // The callbacks of the writes receive the errors.
  return { output: file.createWriteStream().on('error', () => {}), regular };
}

/** A crash or a full disk can leave a part of a line, which must not become the beginning of the next record. */
async function endLastLine(file: FileHandle): Promise<void> {
  const { size } = await file.stat();
  if (size === 0) return;
  // A second byte means that another task is writing.
  const { buffer, bytesRead } = await file.read(Buffer.alloc(2), 0, 2, size - 1);
  if (bytesRead === 1 && buffer[0] !== 0x0a) await file.write('\n');
}
