import { crc32c } from '@naru/record';
import { readIfExists } from '../files/checkpoint-file.ts';
import type { StateFile } from './state-file.ts';

// Producer snapshots and transaction indexes are derived from the batches, and only a scan of the log could verify
// them. The state has their checksums, and any other content is rebuilt. These functions throw `DiskError`.

export async function readDerived(state: StateFile, name: string): Promise<Uint8Array | undefined> {
  const checksums = state.facts.files[name];
  const bytes = checksums && (await readIfExists(state.disk, `${state.directory}/${name}`));
  return bytes && checksums?.includes(crc32c(bytes)) ? bytes : undefined;
}

/** Durable when it resolves. A crash leaves the old or the new content, and both are valid. */
export async function writeDerived(state: StateFile, name: string, content: Uint8Array): Promise<void> {
  const checksum = crc32c(content);
  const valid = state.facts.files[name] ?? [];
  // After an interrupted replacement, only the file shows which content it has.
  const current = valid.length > 1 ? await readDerived(state, name) : undefined;
  const kept = current === undefined ? valid.slice(0, 1) : [crc32c(current)];
  await state.save(valid.includes(checksum) ? undefined : { files: { [name]: [...kept, checksum] } });
  await state.disk.replaceFile(`${state.directory}/${name}`, content);
  if (valid.length > 0) state.note({ files: { [name]: [checksum] } });
}

/** Durable after a sync of the directory, or of the next record of the state. */
export function removeDerived(state: StateFile, name: string): Promise<void> {
  if (name in state.facts.files) state.note({ files: { [name]: null } });
  return state.disk.remove(`${state.directory}/${name}`);
}
