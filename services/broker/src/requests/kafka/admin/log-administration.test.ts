import type { apis, RequestOf, ResponseOf } from '@naru/kafka-protocol';
import { expect, test } from 'vitest';
import { everythingAllowed } from '../../../security/authorizer.ts';
import type { Volume } from '../../admin/volume.ts';
import { clientCalls } from '../../client-calls.ts';
import type { RequestDependencies } from '../../request-dependencies.ts';
import type { KafkaCall } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { describeLogDirsApi } from './log-administration.ts';

type Request = RequestOf<typeof apis.describeLogDirs>;
type Response = ResponseOf<typeof apis.describeLogDirs>;

async function sizes(volume: Volume): Promise<unknown> {
  const directories = { paths: ['/data'], at: () => ({}), isCordoned: () => false, guardOf: () => undefined };
  const logs = { replicas: { hosted: [] }, storage: { directories, mover: { moves: [] } }, volume };
  const deps = { authorizer: everythingAllowed, logs } as unknown as RequestDependencies;
  const { serve } = describeLogDirsApi({ ...deps, calls: clientCalls(deps) } as KafkaDependencies);
  const { results } = await new Promise<Response>((resolve) => {
    const call = {
      request: { topics: null },
      version: 4,
      respond: (respond: { response: Response }) => resolve(respond.response),
    };
    (serve as unknown as (call: KafkaCall<Request, Response>) => void)(call as never);
  });
  return results.map(({ logDir, totalBytes, usableBytes }) => [logDir, totalBytes, usableBytes]);
}

test('DescribeLogDirs returns size and free space of the volume; -1 when they are unknown', async () => {
  const volume = { totalBytes: async () => 1_000, freeBytes: async () => 300 };
  expect(await sizes(volume)).toEqual([['/data', 1_000, 300]]);
  expect(await sizes({ ...volume, totalBytes: async () => Number.POSITIVE_INFINITY })).toEqual([['/data', -1, 300]]);
  const failed = () => Promise.reject(new Error('input/output error'));
  expect(await sizes({ totalBytes: failed, freeBytes: failed })).toEqual([['/data', -1, -1]]);
});
