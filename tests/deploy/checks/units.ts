import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { run } from '../../harness/processes.ts';

/** Where systemd's own units are, to which the others refer. */
const systemUnits = '/usr/lib/systemd/system';

/**
 * Lets systemd judge units as on a host on which they are installed: in a root directory of their own, in which the
 * programs that they start exist. Returns each unit with what it printed; nothing if the unit is valid.
 */
export async function verifyUnits(files: readonly string[]): Promise<[unit: string, output: string][]> {
  const root = mkdtempSync(join(tmpdir(), 'naru-units-'));
  try {
    const folder = join(root, 'etc/systemd/system');
    mkdirSync(folder, { recursive: true });
    cpSync(systemUnits, join(root, systemUnits), { recursive: true, verbatimSymlinks: true });
    for (const file of files) {
      const text = readFileSync(file, 'utf8');
      writeFileSync(join(folder, basename(file)), text);
      for (const program of programsOf(text)) createProgram(join(root, program));
    }
    const outputs: [string, string][] = [];
    for (const unit of files.map((file) => basename(file))) {
      // A template is judged by one of its instances.
      const argv = [`--root=${root}`, 'verify', unit.replace('@.', '@1.')];
      const { stdout, stderr } = await run('systemd-analyze', argv);
      outputs.push([unit, `${stdout}${stderr}`.replaceAll(root, '').trim()]);
    }
    return outputs;
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

function programsOf(unit: string): string[] {
  return [...unit.matchAll(/^Exec\w+=[-@:+!|]*(\/\S+)/gm)].map(([, program]) => program as string);
}

function createProgram(path: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, '', { mode: 0o755 });
}
