import { cpSync, existsSync, globSync } from 'node:fs';
import { basename, join } from 'node:path';

/** The logs and console output of nodes. The pattern must not match segments, whose names also end in `.log`. */
const logFiles = '**/{node.log*,output.txt}';

/**
 * Copies the logs of the nodes in `directory` to a new folder in `$NARU_TEST_LOGS`, if that variable is set. Call it
 * before the directory is deleted. The outcome of a test is usually not known yet at that point, so the logs of all
 * clusters are copied, and CI publishes them only if the run failed.
 */
export function keepLogs(directory: string, name = basename(directory), files = logFiles): void {
  const { NARU_TEST_LOGS: root } = process.env;
  if (!root || !existsSync(directory)) return;
  const folder = join(root, `${new Date().toISOString().replaceAll(':', '')}-${name}`);
  for (const file of globSync(files, { cwd: directory })) cpSync(join(directory, file), join(folder, file));
}
