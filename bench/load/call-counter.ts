// Preloaded into a node. After each SIGUSR2, it writes how often each function was called since the last one.
import { renameSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { isMainThread } from 'node:worker_threads';

if (isMainThread) {
  const file = `${process.env.NARU_CALL_COUNTS}/${process.pid}`;
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: true });
  process.on('SIGUSR2', async () => {
    const { result } = await session.post('Profiler.takePreciseCoverage');
    const counts = result.flatMap(({ url, functions }) =>
      functions.map(({ ranges: [whole] }) => [`${url} ${whole?.startOffset}`, whole?.count]),
    );
    writeFileSync(`${file}.tmp`, JSON.stringify(counts));
    renameSync(`${file}.tmp`, file);
  });
}
