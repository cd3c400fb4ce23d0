import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { openSession } from '@naru/coordinator-client';
import { silentLogger } from '@naru/observability';
import { expect, test } from 'vitest';
import { decodeConfig, encodeConfig } from '../../services/broker/src/metadata/znode-codecs.ts';
import { encodeJson } from '../../services/broker/src/metadata/znode-fields.ts';
import { paths } from '../../services/broker/src/metadata/znode-paths.ts';
import { adopt, recoveryPaths } from '../../services/broker/src/restore/adoption.ts';
import { splitCatalog } from '../../services/broker/src/restore/catalog.ts';
import { encodeReport } from '../../services/broker/src/restore/log-report.ts';
import { SimulatedCluster } from '../simulation/simulated-cluster.ts';
import { extract, recorded, temporaryDirectory } from './archives.ts';

const checksumBytes = 4;

test("a recovery from a catalog of 0.3.0, which lacks the settings of single brokers, keeps a broker's retention", async () => {
  await using directory = await temporaryDirectory();
  await extract(recorded('0.3.0/data.tar.gz'), directory.path);
  const file = join(directory.path, 'cluster/broker-1/data/metadata-backup');
  const { catalog } = splitCatalog(file, (await readFile(file)).subarray(0, -checksumBytes));

  const cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1 });
  const { sim } = cluster;
  for (const id of cluster.brokerIds) cluster.crashBroker(id);
  const session = await sim.complete(openSession(cluster.client.runtime, { servers: ['c1:2181'] }));
  const settings = new Map([['log.retention.ms', '-1']]);
  const part = `${recoveryPaths.parts}0`;
  const znodes = [
    [paths.brokerConfig('1'), encodeConfig(settings)],
    // The restored snapshot is older than the catalog.
    [recoveryPaths.root, encodeJson({ base_zxid: 1, brokers: [] })],
    [part, encodeReport({ logs: [], producerIdMax: 0, catalog })],
    ...[1, 2].map((id) => [recoveryPaths.report(id), encodeJson({ brokerId: id, parts: [part] })] as const),
  ] as const;
  await sim.complete(session.write(znodes.map(([path, data]) => ({ kind: 'create', path, data }))));

  expect(await sim.complete(adopt(session, silentLogger))).toEqual([]);
  const { path, data } = (await sim.complete(session.getData(paths.brokerConfig('1')))) ?? expect.unreachable();
  expect(decodeConfig(path, data)).toEqual(settings);
});
