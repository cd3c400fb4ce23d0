import { readFileSync } from 'node:fs';
import process from 'node:process';
import { importPeer } from '@naru/runtime/node';
import { ConnectError } from '../api/errors.ts';
import { driverVersions } from './driver-versions.ts';

const checkedManifests = new Set<string>();

/** Imports the library of a connector, which Naru does not install. `name` is a package or a subpath of a package. */
export function loadDriver<Module>(name: string): Promise<Module> {
  return importPeer(name, { missing: (message) => new ConnectError(message), onFound: warnIfOld });
}

/** npm does not check the drivers of a release archive. An old one is still loaded, because it may work. */
function warnIfOld(name: string, manifest: string): void {
  const oldest = driverVersions[name];
  if (oldest === undefined || checkedManifests.has(manifest)) return;
  checkedManifests.add(manifest);
  const { version } = JSON.parse(readFileSync(manifest, 'utf8'));
  if (oldest.localeCompare(version, 'en', { numeric: true }) <= 0) return;
  process.emitWarning(
    `Connect needs ${name} ${oldest} or later, but ${manifest} has ${version}: run "npm install ${name}@latest"`,
  );
}
