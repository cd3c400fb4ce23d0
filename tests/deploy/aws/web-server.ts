/** `web-server.ts FOLDER ADDRESS` serves the files of a folder, and prints the body of each POST request as a line. */
import { createReadStream } from 'node:fs';
import { createServer } from 'node:http';
import { basename, join } from 'node:path';
import { text } from 'node:stream/consumers';

const [folder = '', address] = process.argv.slice(2);

createServer(async (request, response) => {
  if (request.method === 'POST') {
    console.log((await text(request)).trim());
    response.end();
  } else {
    const file = createReadStream(join(folder, basename(request.url ?? '')));
    file.on('error', () => response.writeHead(404).end()).pipe(response);
  }
}).listen(80, address);
