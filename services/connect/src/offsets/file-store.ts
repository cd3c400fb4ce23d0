import { dirname, resolve } from 'node:path';
import { ConfigError } from '@naru/config';
import type { Disk } from '@naru/runtime';
import { decodeText } from '@naru/runtime/text';
import { messageOf } from '../plugins/secrets.ts';
import { coalesced, type OffsetStore, OffsetTable } from './store.ts';

const setting = 'offset.storage.file.filename';
/** The first bytes of a serialized Java object. */
const javaMagic = 0xaced;

/**
 * Opens the offsets of a standalone worker: a JSON array of `[key, offset]` pairs, which is replaced atomically. Throws
 * a `ConfigError` if the file is damaged or cannot be written.
 */
export async function openFileStore(disk: Disk, name: string): Promise<OffsetStore> {
  const path = resolve(name);
  let table = new OffsetTable();
  const save = coalesced(() => {
    const lines = table.all().map(({ key, offset }) => `\n[${key},${JSON.stringify(offset)}]`);
    return disk.replaceFile(path, Buffer.from(`[${lines.join(',')}\n]\n`));
  });
  try {
    if ((await disk.stat(path)) === undefined) await disk.makeDirectory(dirname(path));
    else table = parse(path, Buffer.from(await disk.readFile(path)));
    // A file that cannot be written should stop the worker now, and not fail every commit later.
    await save();
  } catch (error) {
    if (error instanceof ConfigError) throw error;
    throw new ConfigError(setting, `'${setting}' must name a file that the worker can write: ${messageOf(error)}`);
  }
  return {
    read: async (connector) => table.of(connector),
    write: async (offsets) => {
      for (const { key, offset } of offsets) table.set(key, offset);
      await save();
    },
    close: async () => {},
  };
}

function parse(path: string, bytes: Buffer): OffsetTable {
  if (bytes.length >= 2 && bytes.readUInt16BE(0) === javaMagic) {
    const fix = `set '${setting}' to a new file, and copy the offsets with GET and PATCH /connectors/NAME/offsets`;
    throw new ConfigError(setting, `${path} was written by a Java worker: ${fix}`);
  }
  const table = new OffsetTable();
  try {
    for (const [key, offset] of JSON.parse(decodeText(bytes, { encoding: 'UTF-8' }).trim() || '[]')) {
      table.set(JSON.stringify(key), offset);
    }
  } catch (error) {
    const fix = 'restore it from a backup, or remove it to let all sources start from the beginning';
    throw new ConfigError(setting, `the offsets file ${path} is damaged (${messageOf(error)}): ${fix}`);
  }
  return table;
}
