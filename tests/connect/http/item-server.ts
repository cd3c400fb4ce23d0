// Stores the JSON arrays that are posted to it in a file, and serves the items after an id: `node item-server.ts PORT`.
import { appendFileSync, readFileSync, truncateSync } from 'node:fs';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';

const file = 'items.jsonl';
const stored = readFileSync(file, { flag: 'a+' });
// A kill can interrupt the last write, which was then not acknowledged.
truncateSync(file, stored.lastIndexOf('\n') + 1);
const lines = stored.toString().split('\n').slice(0, -1);
const items: unknown[] = lines.flatMap((line) => JSON.parse(line));

createServer(async (request, response) => {
  const body = await text(request).catch(() => '');
  if (body !== '') {
    appendFileSync(file, `${body}\n`);
    for (const item of JSON.parse(body)) items.push(item);
  }
  const { pathname, searchParams } = new URL(request.url ?? '', 'http://localhost');
  const start = Number(searchParams.get('after') ?? -1) + 1;
  const end = start + Number(searchParams.get('limit') ?? items.length);
  response.end(JSON.stringify(pathname === '/items' ? items.slice(start, end) : items.length));
}).listen(Number(process.argv[2]), '127.0.0.1');
