import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { installTools } from './install.ts';

const usage = `Usage: npm run site -- [--port PORT] [--base PATH] [--build-only]
Builds the manual and the API reference into site/dist, and serves them on 127.0.0.1.
  --port PORT   The default is 4173. 0 selects a free port
  --base PATH   The path of the site on its web server, such as /naru/. The default is /
  --build-only  Does not serve the site`;

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      port: { type: 'string', default: '4173' },
      base: { type: 'string', default: '/' },
      'build-only': { type: 'boolean' },
      help: { type: 'boolean' },
    },
  });
  if (values.help) return console.log(usage);
  if (!/^\d+$/.test(values.port) || Number(values.port) > 65535)
    throw new Error(`--port must be a number from 0 to 65535, not ${values.port}`);
  const base = `/${values.base}/`.replaceAll(/\/+/g, '/');
  if (!/^\/((?!\.+\/)[\w.~-]+\/)*$/.test(base))
    throw new Error(`--base must be a path such as /naru/, not ${values.base}`);

  // A port that is in use is reported before the build, and requests wait for the build.
  const built = Promise.withResolvers<string>();
  const server = values['build-only'] ? undefined : await listen(Number(values.port), base, built.promise);
  installTools();
  const { buildSite, output } = await import('./build.ts');
  await buildSite(base);
  built.resolve(output);
  if (server === undefined) return console.log('The site is in site/dist');
  console.log(`The site is at http://127.0.0.1:${(server.address() as AddressInfo).port}${base} (Ctrl-C stops it)`);
}

/** `vitepress preview` would listen on all interfaces. */
async function listen(port: number, base: string, built: Promise<string>): Promise<Server> {
  const server = createServer(async (request, response) => {
    const folder = await built;
    const { default: sirv } = await import('sirv');
    const notFound = (): void =>
      void response.writeHead(404, { 'content-type': 'text/html' }).end(readFileSync(join(folder, '404.html')));
    if (base !== '/' && ['/', base.slice(0, -1)].includes(request.url ?? ''))
      return response.writeHead(302, { location: base }).end();
    if (!request.url?.startsWith(base)) return notFound();
    request.url = request.url.slice(base.length - 1);
    sirv(folder, { dev: true })(request, response, notFound);
  });
  await once(server.listen(port, '127.0.0.1'), 'listening').catch((error) => {
    throw new Error(`cannot listen on port ${port} (${error.code}): choose another with npm run site -- --port PORT`);
  });
  return server;
}

await main().catch((error) => {
  console.error(String(error.code).startsWith('ERR_PARSE_ARGS') ? `${error.message}\n${usage}` : error.message);
  process.exit(1);
});
