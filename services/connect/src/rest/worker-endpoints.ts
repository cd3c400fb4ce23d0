import { jsonResponse } from '@naru/http';
import { commit, version } from '@naru/observability/version';
import type { Endpoint } from './dispatch.ts';

export const workerEndpoints: readonly Endpoint[] = [
  {
    method: 'GET',
    path: '/',
    needs: 'nothing',
    handle: ({ clusterId }) => jsonResponse({ version, commit: commit ?? 'unknown', kafka_cluster_id: clusterId }),
  },
  // The console warns before these topics are changed.
  {
    method: 'GET',
    path: '/v1/metadata/topics',
    handle: ({ herder }) => {
      const {
        'config.storage.topic': configs,
        'offset.storage.topic': offsets,
        'status.storage.topic': status,
      } = herder.parts.settings;
      return jsonResponse({ configs, offsets, status });
    },
  },
];
