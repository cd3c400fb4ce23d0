import { promisify } from 'node:util';
import { constants, gzip } from 'node:zlib';
import { type Metrics, type Spelling, spellings } from '@naru/observability';
import { HttpError } from './http-error.ts';
import type { Route } from './route-table.ts';

const compress = promisify(gzip);
const contentType = 'text/plain; version=0.0.4; charset=utf-8';

/** The `/metrics` route. `?names=` selects an alternative naming scheme. */
export function metricsRoute(metrics: Metrics): Route {
  return {
    method: 'GET',
    path: '/metrics',
    handle: async ({ query, headers }) => {
      const page = await metrics.scrape(spellingOf(query.get('names')));
      if (!/\bgzip\b/.test(String(headers['accept-encoding'] ?? '')))
        return { headers: { 'content-type': contentType }, body: page };
      const body = await compress(page, { level: constants.Z_BEST_SPEED });
      return { headers: { 'content-type': contentType, 'content-encoding': 'gzip' }, body };
    },
  };
}

function spellingOf(names: string | null): Spelling | undefined {
  if (names === null || names === '') return undefined;
  const spelling = spellings.find((one) => one === names);
  if (spelling !== undefined) return spelling;
  throw new HttpError(400, `names=${names} is unknown; there are ${spellings.join(', ')}`);
}
