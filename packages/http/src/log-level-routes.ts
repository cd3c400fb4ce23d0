import { type LogThreshold, logLevels } from '@naru/observability';
import { HttpError } from './http-error.ts';
import { jsonResponse } from './json.ts';
import type { Route } from './route-table.ts';

/** Routes that read and change the node's log level. A change remains in effect until the node stops. */
export function logLevelRoutes(threshold: LogThreshold): Route[] {
  const path = '/v1/log-level';
  return [
    { method: 'GET', path, handle: () => jsonResponse({ level: threshold.level }) },
    {
      method: 'PUT',
      path,
      isPrivate: true,
      isLocal: true,
      handle: async ({ json, audit }) => {
        const level = levelIn(await json());
        threshold.level = level;
        audit({ level });
        return jsonResponse({ level });
      },
    },
  ];
}

function levelIn(body: unknown): LogThreshold['level'] {
  const given = typeof body === 'object' && body !== null && 'level' in body ? body.level : undefined;
  const level = logLevels.find((each) => typeof given === 'string' && each === given.toLowerCase());
  if (level !== undefined) return level;
  throw new HttpError(400, `the body must be {"level": "…"} with one of ${logLevels.join(', ')}`);
}
