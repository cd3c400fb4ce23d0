// A manifest of format 1 lists all its objects. Its readers treat ranges of its bytes as pages, and keep only those.
import { hashOf, type ObjectId } from '../document.ts';
import { decodePage, isPage, type Manifest, type Page, type PageContent, totalsOf } from '../manifest.ts';

const sliceEntriesMin = 64;
const slicesMax = 128;

/** `bytes` is the stored form of the manifest. The entries in it are JSON objects without nested ones. */
export function outlineOf(manifest: Manifest, id: ObjectId, bytes: Uint8Array): Manifest {
  const { entries } = manifest;
  if (entries.length <= sliceEntriesMin || entries.some(isPage)) return manifest;
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const count = Math.max(sliceEntriesMin, Math.ceil(entries.length / slicesMax));
  const pages: Page[] = [];
  for (let first = 0, end = text.lastIndexOf('"objects"'); first < entries.length; first += count) {
    const listed = entries.slice(first, first + count);
    const position = text.indexOf('{', end);
    for (const _ of listed) end = text.indexOf('}', end) + 1;
    const slice = { position, hash: hashOf(text.subarray(position, end)) };
    pages.push({ ...totalsOf(listed), round: id.round, hash: id.hash, level: 1, documentBytes: end - position, slice });
  }
  return { ...manifest, entries: pages };
}

export function decodeSlice(key: string, bytes: Uint8Array): PageContent {
  return decodePage(key, Buffer.concat([Buffer.from('{"format":1,"epochs":[],"objects":['), bytes, Buffer.from(']}')]));
}
