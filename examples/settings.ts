// The command-line flags of all examples.
import { parseArgs } from 'node:util';

const { values } = parseArgs({
  options: {
    'bootstrap-server': { type: 'string', default: 'localhost:9092' },
    topic: { type: 'string', default: 'numbers' },
    group: { type: 'string' },
    /** The topic to which results are written. */
    to: { type: 'string', default: 'squares' },
    /** Distinguishes instances that run concurrently. */
    member: { type: 'string', default: 'one' },
    /** The port on which queries are served. */
    port: { type: 'string', default: '7070' },
    /** The file to which processed records are written. It shows how often each one was processed. */
    out: { type: 'string', default: 'handled.txt' },
    /** Number of records that a producer sends. */
    count: { type: 'string', default: '10000' },
  },
});

export const settings = { ...values, bootstrapServers: values['bootstrap-server'], count: Number(values.count) };
