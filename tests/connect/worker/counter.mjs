// A source whose tasks count, and note their starts and stops in a file that all workers share.
import { appendFileSync, existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { source } from 'naru/connect';

export default source({
  config: { journal: { type: 'string', required: true }, label: { type: 'string', default: '' } },
  supportsExactlyOnce: () => true,
  tasks({ journal }, max) {
    if (existsSync(`${journal}.down`)) throw new Error('the system is down');
    return Array.from({ length: max }, () => ({}));
  },
  async *read({ config: { journal, label }, task, offsets, signal }) {
    const note = (event) => appendFileSync(journal, `${JSON.stringify({ event, task, label, pid: process.pid })}\n`);
    if (existsSync(`${journal}.${task}.down`)) throw new Error('the task is broken');
    note('start');
    signal.addEventListener('abort', () => note('stop'));
    for (let next = offsets.get({ task })?.next ?? 0; !signal.aborted; next++) {
      yield { topic: 'counts', partition: { task }, offset: { next: next + 1 }, key: String(task), value: next };
      await sleep(100);
    }
  },
});
