import { ObjectStoreError } from './object-store.ts';

/** The parts of a store's URL. */
export interface StoreLocation {
  readonly url: string;
  /** Undefined for a directory. */
  readonly bucket: string | undefined;
  /** The decoded path, which starts and ends with a slash. */
  readonly path: string;
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
  readonly timeoutMs: number;
}

const timeoutMsDefault = 60_000;
const timeoutMsMax = 3_600_000;

/** Parses `file:///DIRECTORY` or `s3://BUCKET/PREFIX`. Errors do not quote the URL, which might contain a secret. */
export function parseStoreUrl(url: string): StoreLocation {
  if (!/^(file:\/\/\/|s3:\/\/[^/?])[^#]*$/.test(url) || !URL.canParse(url)) {
    throw invalid('expected s3://BUCKET/PREFIX or file:///DIRECTORY');
  }
  const { protocol, username, password, host, pathname, searchParams } = new URL(url);
  if (username || password) throw invalid('credentials belong in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
  const bucket = protocol === 's3:' ? host : undefined;
  if (bucket !== undefined && !/^[\w.-]+$/.test(bucket)) {
    throw invalid('s3:// must be followed by a bucket; name a server with ?endpoint=https://HOST:PORT');
  }
  const known = bucket === undefined ? ['timeout.ms'] : ['endpoint', 'region', 'timeout.ms'];
  for (const name of searchParams.keys()) {
    if (!known.includes(name)) throw invalid(`unknown parameter "${name}", expected ${known.join(' or ')}`);
  }
  const endpoint = searchParams.get('endpoint') ?? undefined;
  if (endpoint !== undefined && !(URL.canParse(endpoint) && /^https?:\/\/[^@]+$/.test(endpoint))) {
    throw invalid('endpoint must be an http or https URL without credentials');
  }
  const region = searchParams.get('region') ?? undefined;
  if (region !== undefined && !/^[a-z\d-]+$/i.test(region)) throw invalid('region must be a name such as eu-west-1');
  const timeoutMs = Number(searchParams.get('timeout.ms') ?? timeoutMsDefault);
  if (!(timeoutMs >= 1 && timeoutMs <= timeoutMsMax)) throw invalid(`timeout.ms must be from 1 to ${timeoutMsMax}`);
  return { url, bucket, path: decodePath(pathname), endpoint, region, timeoutMs };
}

function decodePath(pathname: string): string {
  try {
    return `/${decodeURIComponent(pathname)}/`.replace(/\/+/g, '/');
  } catch {
    throw invalid('write a percent sign in the path as %25');
  }
}

function invalid(reason: string): ObjectStoreError {
  return new ObjectStoreError('misconfigured', `invalid URL of the store: ${reason}`);
}
