import { promisify } from 'node:util';
import { constants, gzip } from 'node:zlib';
import { type Metrics, type Spelling, spellings } from '@naru/observability';
import { Slots } from '@naru/runtime';
import { HttpError } from './http-error.ts';
import type { Route } from './route-table.ts';

const compress = promisify(gzip);
const contentType = 'text/plain; version=0.0.4; charset=utf-8';
/** Lists the harmless labels, so that a new label is confidential until it is added here. */
const publicLabels =
  'address area condition current_state directory error id listener name quantile request result version';
const onlyPublic = new RegExp(String.raw`^(?:(?:${publicLabels.replaceAll(' ', '|')})="[^"\\]*",?)*$`);
const namesOmitted = Buffer.from('# The series that name topics, groups, users or connectors need a token.\n');
/** Each chunk of output costs a turn of the event loop. */
const compression = { level: constants.Z_BEST_SPEED, chunkSize: 262_144 };

interface Variant {
  readonly spelling: Spelling | undefined;
  readonly isComplete: boolean;
  readonly isCompressed: boolean;
}

/** The `/metrics` route. `?names=` selects an alternative naming scheme. */
export function metricsRoute(metrics: Metrics): Route {
  const bodyOf = sharedScrapes(metrics);
  return {
    method: 'GET',
    path: '/metrics',
    handle: async ({ query, headers, mayReadNames }) => {
      const isComplete = mayReadNames();
      // A scraper with an outdated token must fail, because it would not notice that series are missing.
      if (!isComplete && headers.authorization !== undefined) {
        const problem =
          "the token differs from that in 'metrics.token.file', or that file is not set or cannot be read";
        throw new HttpError(401, problem, { 'www-authenticate': 'Bearer' });
      }
      const isCompressed = /\bgzip\b/.test(String(headers['accept-encoding'] ?? ''));
      const body = await bodyOf({ spelling: spellingOf(query.get('names')), isComplete, isCompressed });
      return { headers: { 'content-type': contentType, ...(isCompressed && { 'content-encoding': 'gzip' }) }, body };
    },
  };
}

/** Runs one scrape at a time. The requests that arrive meanwhile share the next one, so none receives older values. */
function sharedScrapes(metrics: Metrics): (variant: Variant) => Promise<Uint8Array> {
  const slots = new Slots(1);
  const waiting = new Map<string, Promise<Uint8Array>>();
  return (variant) => {
    const key = JSON.stringify(variant);
    const start = (): Promise<Uint8Array> => {
      waiting.delete(key);
      return scrape(metrics, variant);
    };
    const body = waiting.get(key) ?? Promise.resolve().then(() => slots.run(start));
    waiting.set(key, body);
    return body;
  };
}

async function scrape(metrics: Metrics, { spelling, isComplete, isCompressed }: Variant): Promise<Uint8Array> {
  const chunks = await metrics.scrape({ spelling, includes: (labels) => isComplete || onlyPublic.test(labels) });
  const page = Buffer.concat(isComplete ? chunks : [namesOmitted, ...chunks]);
  return isCompressed ? compress(page, compression) : page;
}

function spellingOf(names: string | null): Spelling | undefined {
  if (names === null || names === '') return undefined;
  const spelling = spellings.find((one) => one === names);
  if (spelling !== undefined) return spelling;
  throw new HttpError(400, `names=${names} is unknown; there are ${spellings.join(', ')}`);
}
