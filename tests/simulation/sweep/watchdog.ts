// This thread ends a worker process whose task is in an endless loop, so that the sweep names the task and continues.
// It counts CPU time, because a sweep in the background can wait for a processor for minutes.
import { writeSync } from 'node:fs';
import { workerData as cpuSecondsMax, parentPort } from 'node:worker_threads';

let start = process.cpuUsage();
parentPort?.on('message', () => {
  start = process.cpuUsage();
});
setInterval(() => {
  if (process.cpuUsage(start).user < cpuSecondsMax * 1_000_000) return;
  writeSync(2, `the task has not ended after ${cpuSecondsMax} s of CPU time`);
  process.kill(process.pid, 'SIGKILL');
}, 1_000);
