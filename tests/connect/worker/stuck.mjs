import { sink } from 'naru/connect';

/** A sink that reports a gap, and then blocks its thread without using the processor. */
export default sink({
  config: {},
  start: ({ warnings, errors }) => ({
    async put() {
      warnings.reportGap({ id: 'lost', message: 'a value is lost', place: 'row 7' });
      await errors.flush();
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 120_000);
    },
  }),
});
