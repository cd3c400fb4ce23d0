import { createHash } from 'node:crypto';
import { HttpError, type HttpRequest, type HttpResponse, type Route } from '@naru/http';
import { readPageFiles } from './page-files.ts';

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

const types: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  css: 'text/css; charset=utf-8',
  ts: 'text/javascript; charset=utf-8',
};

/** The views. All are served by the same document. */
const views = ['topics', 'groups', 'brokers', 'timeline'];

export interface PageOptions {
  /** Whether the page shows the controls that change the cluster. */
  readonly isWritable: boolean;
}

/** Serves the page. Its files are read on the first request. */
export function pageRoutes(options: PageOptions): Route[] {
  const files = new PageFiles(options);
  const document = (path: string): Route => ({
    method: 'GET',
    path,
    isPrivate: true,
    handle: (request) => {
      const { view } = request.params;
      if (view !== undefined && !views.includes(view)) throw new HttpError(404, `the console has no page ${view}`);
      return files.serve('index.html', request);
    },
  });
  return [
    {
      method: 'GET',
      path: '/console/assets/:version/:file',
      isPrivate: true,
      handle: (request) => files.serve(request.params.file as string, request),
    },
    ...['', '/', '/:view', '/:view/:name', '/:view/:name/:tab'].map((path) => document(`/console${path}`)),
  ];
}

/** The browser revalidates the document on each load. The other files have their version in the path. */
const caching = (name: string): string => (name === 'index.html' ? 'no-cache' : 'max-age=31536000, immutable');

class PageFiles {
  readonly #options: PageOptions;
  #files: ReadonlyMap<string, string> | undefined;
  #version = '';

  constructor(options: PageOptions) {
    this.#options = options;
  }

  serve(name: string, { headers, params }: HttpRequest): HttpResponse {
    const files = this.#read();
    const text = files.get(name);
    const { version = this.#version } = params;
    if (text === undefined || version !== this.#version) throw new HttpError(404, `the console has no file ${name}`);
    const common = { etag: `"${version}"`, 'cache-control': caching(name) };
    if (headers['if-none-match'] === common.etag) return { status: 304, headers: common, body: '' };
    return {
      headers: {
        ...common,
        'content-type': types[name.slice(name.lastIndexOf('.') + 1)] ?? 'text/plain',
        'content-security-policy': policy,
        'referrer-policy': 'no-referrer',
      },
      body: text,
    };
  }

  #read(): ReadonlyMap<string, string> {
    if (this.#files !== undefined) return this.#files;
    const files = new Map(readPageFiles());
    const hash = createHash('sha256').update(JSON.stringify([...files, this.#options]));
    this.#version = hash.digest('base64url').slice(0, 22);
    files.set('index.html', documentOf(files, this.#version, this.#options));
    this.#files = files;
    return files;
  }
}

/** Lets the browser load all modules concurrently. */
function documentOf(files: ReadonlyMap<string, string>, version: string, { isWritable }: PageOptions): string {
  const modules = [...files.keys()].filter((name) => name.endsWith('.ts'));
  const links = modules.map((name) => `<link rel="modulepreload" href="/console/assets/${name}">`).join('');
  return (files.get('index.html') as string)
    .replace('</head>', `${links}</head>`)
    .replace('<body>', isWritable ? '<body data-writable>' : '<body>')
    .replaceAll('/console/assets/', `/console/assets/${version}/`);
}
