import type { Admin } from '@naru/client';
import type { Case, Cases } from './case.ts';
import { atLeast } from './lists.ts';
import { stoppedBroker } from './site.ts';

const ofCluster = (count: number, call: (admin: Admin) => Promise<readonly unknown[]>): Case => ({
  setUp: ({ admin }) => ({ execute: () => atLeast(count, call(admin)) }),
});

export const clusterCases: Cases = {
  describeCluster: ofCluster(3, async (admin) => (await admin.describeCluster()).brokers),
  describeMetadataQuorum: ofCluster(3, async (admin) => (await admin.describeMetadataQuorum()).voters),
  describeApiVersions: ofCluster(50, (admin) => admin.describeApiVersions(1)),
  describeFeatures: ofCluster(1, async (admin) => (await admin.describeFeatures()).features),
  // Naru accepts only the levels that it has.
  updateFeatures: {
    setUp: ({ admin }) => ({ execute: () => admin.updateFeatures([{ feature: 'group.version', level: 1 }]) }),
  },
  describeConditions: {
    ...ofCluster(1, async (admin) => (await admin.describeConditions({ broker: 1 })).nodes),
    isNaruOnly: true,
  },
  close: {
    setUp({ client }) {
      let admin: Admin;
      const prepare = (): Promise<unknown> => {
        admin = client.admin();
        return admin.describeFeatures();
      };
      return { prepare, execute: () => admin.close() };
    },
  },
  unregisterBroker: {
    needs: 'stopped broker',
    async setUp(site) {
      await site.stopBroker();
      // A refusal takes the same way to the controller.
      for (let count = 0; count < 50; count++) await site.admin.unregisterBroker(99).catch(() => {});
      return { execute: () => site.admin.unregisterBroker(stoppedBroker), isSingle: true };
    },
  },
};
