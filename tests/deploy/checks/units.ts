import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { run } from '../../harness/processes.ts';

/** The directory of systemd's own units, which Naru's units refer to. */
const systemUnits = '/usr/lib/systemd/system';

/**
 * Verifies units with systemd in a separate root directory that contains the programs that the units start, as on a
 * real host. Returns each unit with the output for it, which is empty if the unit is valid.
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
      // A template is verified through one of its instances.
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
