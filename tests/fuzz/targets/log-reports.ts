import { ZnodeDecodeError } from '../../../services/broker/src/metadata/znode-fields.ts';
import { decodeReport, encodeReport } from '../../../services/broker/src/restore/log-report.ts';
import type { FuzzTarget } from '../target.ts';

const topicId = 'AAAAAAAAAAAAAAAAAAAAAQ';
const assignment = { topicId, replicas: [[1, 2]], adding: new Map([[0, [2]]]), removing: new Map() };
const topics = new Map([['t', { assignment, config: new Map([['retention.ms', '-1']]) }]]);
const log = { topic: 't', topicId, partition: 0, leaderEpoch: 3, endOffset: 9, isCompacted: true };

/** A broker's report after a restore. The file `metadata-backup` has the same catalog. */
export const target: FuzzTarget = {
  seeds: [
    encodeReport({ logs: [log], producerIdMax: 7, catalog: { zxid: 5, brokers: [1], defaults: new Map(), topics } }),
  ],
  check: (input) => {
    try {
      decodeReport('/report', input);
      return true;
    } catch (error) {
      if (error instanceof ZnodeDecodeError) return false;
      throw error;
    }
  },
};
