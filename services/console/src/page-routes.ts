import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { HttpError, type HttpRequest, type HttpResponse, type Route } from '@naru/http';
import { sections } from './api/sections.ts';
import { type PageFiles, readPageFiles } from './page-files.ts';

/** The page loads everything from this broker, and no other site may embed it in a frame. */
const policy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
].join('; ');

const types: Readonly<Record<keyof PageFiles, string>> = {
  'index.html': 'text/html; charset=utf-8',
  'main.js': 'text/javascript; charset=utf-8',
  'style.css': 'text/css; charset=utf-8',
};

interface Page {
  readonly version: string;
  readonly files: ReadonlyMap<string, { readonly type: string; readonly text: string; readonly gzipped: Uint8Array }>;
}

/** Serves the page, which contains no data of the cluster. Its files are prepared on the first request. */
export function pageRoutes(): Route[] {
  let page: Promise<Page> | undefined;
  const handle = async (request: HttpRequest): Promise<HttpResponse> => {
    const { section } = request.params;
    if (section !== undefined && !sections.some((known) => known === section)) {
      throw new HttpError(404, `the console has no page ${section}`);
    }
    page ??= preparePage().catch((error: Error) => {
      page = undefined;
      throw new HttpError(500, `the page of the console cannot be built; run 'npm install': ${error.message}`);
    });
    return serve(await page, request);
  };
  const paths = ['/assets/:version/:file', '', '/', '/:section', '/:section/:name', '/:section/:name/:tab'];
  return paths.map((path) => ({ method: 'GET', path: `/console${path}`, isPrivate: true, handle }));
}

async function preparePage(): Promise<Page> {
  const built = await readPageFiles();
  const version = createHash('sha256').update(JSON.stringify(built)).digest('base64url').slice(0, 22);
  const document = built['index.html'].replaceAll('/console/assets/', `/console/assets/${version}/`);
  const files = Object.entries({ ...built, 'index.html': document }).map(
    async ([name, text]) =>
      [name, { type: types[name as keyof PageFiles], text, gzipped: await promisify(gzip)(text) }] as const,
  );
  return { version, files: new Map(await Promise.all(files)) };
}

function serve(page: Page, { headers, params }: HttpRequest): HttpResponse {
  const { file: name = 'index.html', version = page.version } = params;
  const file = page.files.get(name);
  if (file === undefined || version !== page.version) throw new HttpError(404, `the console has no file ${name}`);
  // The browser revalidates the document on each load. The other files have their version in the path.
  const caching = name === 'index.html' ? 'no-cache' : 'max-age=31536000, immutable';
  const common = { etag: `W/"${version}"`, 'cache-control': caching, vary: 'accept-encoding' };
  if (headers['if-none-match'] === common.etag) return { status: 304, headers: common, body: '' };
  const isGzipped = /\bgzip\b/.test(String(headers['accept-encoding'] ?? ''));
  return {
    headers: {
      ...common,
      ...(isGzipped && { 'content-encoding': 'gzip' }),
      'content-type': file.type,
      'content-security-policy': policy,
      'referrer-policy': 'no-referrer',
    },
    body: isGzipped ? file.gzipped : file.text,
  };
}
