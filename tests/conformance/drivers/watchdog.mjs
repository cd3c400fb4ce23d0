// Runs a program in a worker thread, and restarts it when its event loop is blocked. Arguments: the program and
// its arguments. KafkaJS needs this: if the list of brokers changes while a consumer stops, it starts fetchers that loop
// forever without I/O.
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';

const silenceMsMax = 5_000;

function start(program, argv) {
  const worker = new Worker(import.meta.filename, { argv, stdin: true, workerData: program });
  const endInput = () => worker.stdin.end();
  if (process.stdin.readableEnded) endInput();
  else process.stdin.once('end', endInput).resume();
  const onExit = (status) => process.exit(status);
  const silence = setTimeout(async () => {
    console.log('starts again after its event loop stood still');
    await worker.off('exit', onExit).terminate();
    start(program, argv);
  }, silenceMsMax);
  worker.on('message', () => silence.refresh()).on('exit', onExit);
}

if (isMainThread) start(process.argv[2], process.argv.slice(3));
else {
  setInterval(() => parentPort.postMessage('alive'), silenceMsMax / 10);
  await import(workerData);
}
