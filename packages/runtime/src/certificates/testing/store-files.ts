import { fileURLToPath } from 'node:url';

/** The path of a file that `make-stores.sh` has written. */
export function storeFile(name: string): string {
  return fileURLToPath(new URL(`stores/${name}`, import.meta.url));
}
