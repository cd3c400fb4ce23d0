import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Admin } from '@naru/client';
import type { Case, Cases, Run } from './case.ts';
import { must } from './lists.ts';

interface Backup {
  readonly admin: Admin;
  readonly url: string;
  /** The round of its first point. */
  readonly round: number;
  newUrl(): string;
  /** Waits for the points that have been requested. */
  saved(): Promise<void>;
}

/** Each case has a backup of its own in a directory, with a point of the whole cluster. */
const ofBackup = (runOf: (backup: Backup) => Omit<Run, 'end'>): Case => ({
  needs: 'equipment',
  async setUp(site) {
    const { admin } = site;
    await site.wide(20);
    const directory = mkdtempSync(join(tmpdir(), 'naru-store-'));
    const newUrl = (): string => pathToFileURL(join(directory, site.name('store'))).href;
    const saved = (): Promise<void> =>
      site.eventually(async () => {
        const status = await admin.describeBackup();
        must(status?.lastComplete && status.endedRound >= status.requestedRound, 'a complete point');
      });
    const end = (): Promise<void> =>
      admin.disableBackup().finally(() => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }));
    const { url } = await admin.enableBackup({ url: newUrl() });
    await saved();
    const round = (await admin.describeBackup())?.lastComplete?.round as number;
    return { ...runOf({ admin, url, round, newUrl, saved }), end };
  },
});

export const backupCases: Cases = {
  enableBackup: ofBackup(({ admin, url }) => ({
    prepare: () => admin.disableBackup(),
    execute: () => admin.enableBackup({ url }),
  })),
  disableBackup: ofBackup(({ admin, url }) => ({
    prepare: () => admin.enableBackup({ url }),
    execute: () => admin.disableBackup(),
  })),
  describeBackup: ofBackup(({ admin }) => ({ execute: async () => must(await admin.describeBackup(), 'a backup') })),
  requestBackupPoint: ofBackup(({ admin, saved }) => ({ prepare: saved, execute: () => admin.requestBackupPoint() })),
  resumeBackup: ofBackup(({ admin, saved }) => ({
    prepare: saved,
    execute: () => admin.resumeBackup({ force: true }),
  })),
  moveBackup: ofBackup(({ admin, newUrl, saved }) => ({ prepare: saved, execute: () => admin.moveBackup(newUrl()) })),
  holdBackupPoint: ofBackup(({ admin, round }) => ({
    prepare: () => admin.giveUpBackupPoint(round).catch(() => {}),
    execute: () => admin.holdBackupPoint(round),
  })),
  giveUpBackupPoint: ofBackup(({ admin, round }) => ({
    prepare: () => admin.holdBackupPoint(round),
    execute: () => admin.giveUpBackupPoint(round),
  })),
};
