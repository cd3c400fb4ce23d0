import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { readList } from './partition-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'naru-json-'));
afterAll(() => rmSync(folder, { recursive: true }));

function read(content: string | Uint8Array): unknown {
  writeFileSync(join(folder, 'p.json'), content);
  return readList('file', join(folder, 'p.json'), 'partitions');
}

const json = '{"version": 1,\r\n "partitions": [{"topic": "a", "partition": 0}]}';

test.each([
  ['with a byte-order mark', `\ufeff${json}`],
  ['in UTF-16', Buffer.from(`\ufeff${json}\r\n`, 'utf16le')],
  ["in the quotes that Windows' echo keeps", `'${json}' \r\n`],
  ['with an end-of-file character', `${json}\r\n\x1a`],
  ['with the spaces and quotes of a web page', json.replaceAll(' ', '\u00a0').replace(/"(\w+)"/g, '“$1”')],
])('a file %s is read', (_, content) => {
  expect(read(content)).toEqual([{ topic: 'a', partition: 0 }]);
});

test.each([
  [json.replace('}]', '},]'), 'remove the comma'],
  [`// plan\n${json}`, 'remove the comments'],
  [json.replaceAll('"', ''), 'put names in double quotes'],
  [`Current\n${json}\n\nProposed partition reassignment configuration\n${json}`, 'the whole output of --generate'],
])('%j is rejected', (content, message) => {
  expect(() => read(content)).toThrow(message);
});

test('an unknown version is reported', () => {
  using written = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  expect(read(json.replace('1', '2'))).toHaveLength(1);
  expect(written).toHaveBeenCalledWith(expect.stringContaining('has the version 2, and is read as version 1'));
});
