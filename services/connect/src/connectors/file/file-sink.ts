import { open } from 'node:fs/promises';
import { type SinkConnector, sink } from '../../api/connector.ts';

/** Appends the value of each record to a file as one line. */
export const FileStreamSink: SinkConnector = sink({
  config: { file: { type: 'string', required: true, doc: 'The file to append to.' } },
  tasks: () => [{}],
  async start({ config }) {
    const file = await open(config.file, 'a');
    const lineOf = (value: unknown): string => `${typeof value === 'string' ? value : JSON.stringify(value)}\n`;
    return {
      put: (records) => file.appendFile(records.map(({ value }) => lineOf(value)).join('')),
      flush: () => file.datasync(),
      stop: () => file.close(),
    };
  },
});
