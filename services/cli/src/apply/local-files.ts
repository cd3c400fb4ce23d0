import { closeSync, openSync, readdirSync, readSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { decodeText } from '@naru/runtime/text';
import { type ClusterFile, type PasswordReader, parseClusterFile } from './cluster-file.ts';
import { fileBytesMax } from './yaml-values.ts';

const passwordBytesMax = 4096;

/**
 * Reads a file for `naru apply` with its passwords. A user's file in `passwordDirectory` takes precedence, so that a
 * Job or a playbook can apply a file whose own sources exist only on its author's machine.
 */
export function readClusterFile(path: string, passwordDirectory?: string): ClusterFile {
  const listed = new Set(passwordDirectory === undefined ? [] : usersIn(passwordDirectory));
  const read: PasswordReader = (user, source) => {
    if (listed.has(user)) return readText(join(passwordDirectory ?? '', user), passwordBytesMax);
    if (source === undefined) return undefined;
    if (source.key === 'passwordFile') return readText(resolve(dirname(path), source.name), passwordBytesMax);
    if (Object.hasOwn(process.env, source.name)) return process.env[source.name];
    // A template may have put the password in the place of the name.
    throw new Error(
      `the variable ${/^[A-Z_]+\d?$/.test(source.name) ? source.name : 'that passwordEnv names'} is not set`,
    );
  };
  return parseClusterFile(readText(path, fileBytesMax), (user, source) => {
    const password = read(user, source)?.replace(/[\r\n]+$/, '');
    if (password === '') throw new Error('it is empty');
    if (/[\r\n]/.test(password ?? '')) throw new Error('it has more than one line');
    return password;
  });
}

function usersIn(directory: string): string[] {
  try {
    return readdirSync(directory);
  } catch (error) {
    throw new Error(`--password-dir must be a directory with a file for each user: ${(error as Error).message}`);
  }
}

/** The size of a pipe is not known in advance. `-` is standard input. */
function readText(path: string, bytesMax: number): string {
  let descriptor = 0;
  try {
    if (path !== '-') descriptor = openSync(path, 'r');
    const bytes = Buffer.allocUnsafe(bytesMax + 1);
    for (let length = 0; length <= bytesMax; ) {
      const count = readSync(descriptor, bytes.subarray(length));
      if (count === 0) return decodeText(bytes.subarray(0, length));
      length += count;
    }
    throw new Error(`it has more than ${bytesMax} bytes`);
  } catch (error) {
    throw new Error(`${path}: ${(error as Error).message}`);
  } finally {
    if (descriptor !== 0) closeSync(descriptor);
  }
}
