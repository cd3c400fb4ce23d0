import assert from 'node:assert';
import { decodeBroker, encodeBroker } from '../../../services/broker/src/metadata/znode-codecs.ts';
import { ZnodeDecodeError } from '../../../services/broker/src/metadata/znode-fields.ts';
import { type FuzzTarget, textSeeds } from '../target.ts';

const replicas = new Set(['topic:0', 'topic:7']);
const figures = { brokerId: 2, brokerEpoch: 40, ms: 300, peersMs: 2 };
const seed = encodeBroker({
  endpoints: [],
  rack: 'a',
  directoryId: 'directory',
  stopping: false,
  features: {},
  damaged: new Map(),
  impairments: { disk: undefined, links: new Map(), directories: [{ stage: 'failed', replicas }] },
  slowReports: [
    { ...figures, operation: 'responses', stage: 'silent' },
    { ...figures, operation: 'syncs', stage: 'load' },
    { ...figures, operation: 'syncs', stage: 'slow', hasNewLoad: true, directory: { path: '/data', replicas } },
  ],
});

/** The znode of a broker, with its reports. What is accepted is written and read again without a change. */
export const target: FuzzTarget = {
  seeds: textSeeds(Buffer.from(seed).toString()),
  check: (input) => {
    const rewritten = (data: Uint8Array): Uint8Array => encodeBroker(decodeBroker('/brokers/ids/1', data));
    let data: Uint8Array;
    try {
      data = rewritten(input);
    } catch (error) {
      if (error instanceof ZnodeDecodeError) return false;
      throw error;
    }
    assert.deepStrictEqual(rewritten(data), data);
    return true;
  },
};
