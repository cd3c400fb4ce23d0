// Runs the program that is the first argument, so that `kill -9` of the launcher also ends it.
import { pathToFileURL } from 'node:url';

const end = () => process.kill(process.pid, 'SIGKILL');
if (!process.connected) end();
process.once('disconnect', end).channel.unref();
process.argv.splice(1, 1);
await import(pathToFileURL(process.argv[1]).href);
