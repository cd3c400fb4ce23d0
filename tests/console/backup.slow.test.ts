import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { examineBackup } from '../../services/cli/src/doctor/backup.ts';
import { findChromium, launchChromium } from '../harness/chromium.ts';
import { ConsoleTab, patience } from './console-browser.ts';
import { ConsoleCluster } from './console-cluster.ts';

const chromium = findChromium();

test.skipIf(chromium === undefined)(
  'the console and the doctor show the age of the backup',
  { timeout: 240_000 },
  async () => {
    await using cluster = await ConsoleCluster.start(2);
    await using browser = await launchChromium(chromium as string);
    await using tab = await ConsoleTab.open(browser, cluster);
    const admin = cluster.client().admin();
    const doctor = async (): Promise<string> => (await examineBackup(admin)).seen.join();
    await tab.visit('');
    await tab.see('Brokers online');
    expect(await tab.page.textContent('main')).not.toContain('backup');
    expect(await examineBackup(admin)).toEqual({ seen: [], findings: [], notChecked: [] });

    const store = join(cluster.directory, 'store');
    await admin.enableBackup({ url: pathToFileURL(store).href, intervalMs: 2_000 });
    await tab.see(/Last complete backup\d+ s ago\s*every 2 s/, '.stats');
    await expect.poll(doctor, patience).toMatch(/^backup: active, and the last complete point is \d+ s old$/);

    renameSync(store, `${store}-away`);
    await tab.see(/\d\d s ago\s*overdue/, '.stats');
    await tab.see('cluster: the backup has had no complete restore point', '.problems');
    expect(await doctor()).toMatch(/is \d\d s old \(.*store/);

    renameSync(`${store}-away`, store);
    await tab.see('every 2 s', '.stats');
    await admin.disableBackup();
    await tab.see(/ago\s*disabled/, '.stats');
    expect(tab.surprises).toEqual([]);
  },
);
