import { accessSync, constants, existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { hostname } from 'node:os';
import { basename, dirname, join } from 'node:path';
import type { ServerHost } from '@naru/broker';

/** Describes the machine or the container on which `naru server` runs. */
export function serverHost(): ServerHost {
  const hostName = hostname();
  if (process.env.NARU_CONTAINER !== 'true') return { hostName };
  const mounts = '/proc/self/mountinfo';
  return {
    hostName,
    container: {
      mountInfo: existsSync(mounts) ? readFileSync(mounts, 'utf8') : '',
      workingDirectory: process.cwd(),
      hasData: (directory) => ['meta.properties', 'coordinator'].some((name) => existsSync(join(directory, name))),
      isEmpty,
      isWritable,
      realPath,
    },
  };
}

function realPath(path: string): string {
  return existsSync(path) ? realpathSync(path) : join(realPath(dirname(path)), basename(path));
}

function isEmpty(directory: string): boolean {
  try {
    return readdirSync(directory).every((name) => name === 'lost+found');
  } catch {
    return false;
  }
}

function isWritable(directory: string): boolean {
  try {
    accessSync(directory, constants.W_OK | constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
