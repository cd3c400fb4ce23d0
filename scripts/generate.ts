/**
 * Writes the generated files: the types in packages/rpc/src/generated from proto/, the reference pages for settings,
 * APIs and metrics, the Grafana dashboards, and the scripts of bin/. With `--check`, it only compares them with the
 * files in the repository, and exits with status 1 if they differ.
 */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { cataloguePage } from './generate/catalogue-page.ts';
import { conditionsPage } from './generate/conditions-page.ts';
import { connectPages } from './generate/connect-pages.ts';
import { dashboardFiles } from './generate/dashboards/index.ts';
import { invariantsPage } from './generate/invariants-page.ts';
import { kafkaApisPage } from './generate/kafka-apis-page.ts';
import { kafkaDifferencePages } from './generate/kafka-differences.ts';
import { kafkaSettingsModule } from './generate/kafka-settings.ts';
import { metricsPage } from './generate/metrics-page.ts';
import { existingRpcTypes, rpcTypes } from './generate/rpc-types.ts';
import { settingsPages } from './generate/settings-pages.ts';
import { existingToolScripts, toolFiles } from './generate/tool-scripts.ts';

const root = join(import.meta.dirname, '..');

/** Maps a path, relative to the root, to the content of the file. */
type Files = ReadonlyMap<string, string>;

function check(files: Files, orphaned: readonly string[]): void {
  const stale = [...files].filter(([path, content]) => {
    const file = join(root, path);
    return !existsSync(file) || readFileSync(file, 'utf8') !== content;
  });
  if (stale.length === 0 && orphaned.length === 0) return;
  for (const [path] of stale) console.error(`out of date: ${path}`);
  for (const path of orphaned) console.error(`no longer generated: ${path}`);
  console.error('Run `npm run generate` and commit the result.');
  process.exitCode = 1;
}

/** Replaces the files one by one, so that a concurrent process never finds a folder empty. */
function write(files: Files, orphaned: readonly string[]): void {
  for (const [path, content] of files) {
    const file = join(root, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, content, { mode: content.startsWith('#!') ? 0o755 : 0o644 });
  }
  for (const path of orphaned) rmSync(join(root, path));
}

const { values } = parseArgs({ options: { check: { type: 'boolean', default: false } } });
const files = new Map([
  ...rpcTypes(root),
  ['services/broker/src/config/generated/kafka-settings.ts', kafkaSettingsModule()],
  ...kafkaDifferencePages(root),
  invariantsPage(root),
  cataloguePage(root),
  ...settingsPages(),
  ...(await connectPages()),
  ['docs/reference/conditions.md', conditionsPage()],
  ['docs/reference/kafka-apis.md', kafkaApisPage()],
  ['docs/reference/metrics.md', await metricsPage()],
  ...dashboardFiles(),
  ...toolFiles(root),
]);
const orphaned = [...existingRpcTypes(root), ...existingToolScripts(root)].filter((path) => !files.has(path));
if (values.check) check(files, orphaned);
else write(files, orphaned);
