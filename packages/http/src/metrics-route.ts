import { promisify } from 'node:util';
import { constants, gzip } from 'node:zlib';
import { type Metrics, type Spelling, spellings } from '@naru/observability';
import { HttpError } from './http-error.ts';
import type { Route } from './route-table.ts';

const compress = promisify(gzip);
const contentType = 'text/plain; version=0.0.4; charset=utf-8';
/** Lists the harmless labels, so that a new label is confidential until it is added here. */
const publicLabels =
  'address area condition current_state directory error id listener name quantile request result version';
const confidentialSeries = new RegExp(
  String.raw`^\w+\{(?!(?:(?:${publicLabels.replaceAll(' ', '|')})="[^"\\]*",?)*\} )`,
);

/** The `/metrics` route. `?names=` selects an alternative naming scheme. */
export function metricsRoute(metrics: Metrics): Route {
  return {
    method: 'GET',
    path: '/metrics',
    handle: async ({ query, headers, mayReadNames }) => {
      const isComplete = mayReadNames();
      // A scraper with an outdated token must fail, because it would not notice that series are missing.
      if (!isComplete && headers.authorization !== undefined) {
        const problem = "the token differs from that in 'metrics.token.file', or that file cannot be read";
        throw new HttpError(401, problem, { 'www-authenticate': 'Bearer' });
      }
      const whole = await metrics.scrape(spellingOf(query.get('names')));
      const page = isComplete ? whole : withoutNames(whole);
      if (!/\bgzip\b/.test(String(headers['accept-encoding'] ?? '')))
        return { headers: { 'content-type': contentType }, body: page };
      const body = await compress(page, { level: constants.Z_BEST_SPEED });
      return { headers: { 'content-type': contentType, 'content-encoding': 'gzip' }, body };
    },
  };
}

function withoutNames(page: string): string {
  const lines = page.split('\n').filter((line) => !confidentialSeries.test(line));
  return `# The series that name topics, groups, users or connectors need a token.\n${lines.join('\n')}`;
}

function spellingOf(names: string | null): Spelling | undefined {
  if (names === null || names === '') return undefined;
  const spelling = spellings.find((one) => one === names);
  if (spelling !== undefined) return spelling;
  throw new HttpError(400, `names=${names} is unknown; there are ${spellings.join(', ')}`);
}
