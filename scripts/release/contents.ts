import { cpSync, mkdirSync, renameSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from '../package/manifest.ts';
import { writeProgram } from '../package/program.ts';
import { billOfMaterials } from './bill-of-materials.ts';
import { installDependencies, installRuntime } from './dependencies.ts';
import { readJson, writeJson } from './project.ts';
import { filesOf, type Source } from './source.ts';
import type { Processor, Target } from './target.ts';

/** Writes the folders that the archives contain. Shared parts are built only once. */
export class Contents {
  readonly #workshop: string;
  readonly #source: Source;
  readonly #dependencies = new Map<Processor, string>();
  #common: string | undefined;

  /** `workshop`: a folder for temporary files. */
  constructor(workshop: string, source: Source) {
    this.#workshop = workshop;
    this.#source = source;
  }

  async write(target: Target, into: string): Promise<void> {
    cpSync(await this.#commonFiles(), into, { recursive: true, preserveTimestamps: true });
    const modules = join(into, 'node_modules');
    // The second processor architecture adds only its native modules.
    for (const processor of target.processors) cpSync(this.#dependenciesFor(processor), modules, { recursive: true });
    if (target.hasRuntime) for (const processor of target.processors) installRuntime(join(into, 'runtime'), processor);
    const bill = billOfMaterials(join(this.#workshop, `bill-${target.name}`), target, this.#source);
    writeJson(join(into, 'sbom.cdx.json'), bill);
  }

  #dependenciesFor(processor: Processor): string {
    let modules = this.#dependencies.get(processor);
    if (modules === undefined) {
      modules = installDependencies(join(this.#workshop, `dependencies-${processor}`), processor);
      this.#dependencies.set(processor, modules);
    }
    return modules;
  }

  /** Returns the folder with the files that are the same for every processor architecture. */
  async #commonFiles(): Promise<string> {
    if (this.#common !== undefined) return this.#common;
    const common = join(this.#workshop, 'common');
    const dist = join(common, 'dist');
    await writeProgram(dist, this.#source.commit);
    renameSync(join(dist, 'cli', 'NOTICE.txt'), join(common, 'NOTICE.txt'));
    for (const file of [...filesOf('bin'), ...filesOf('config'), ...filesOf('deploy'), 'LICENSE'])
      copy(join(root, file), join(common, file));
    copy(join(import.meta.dirname, 'README.md'), join(common, 'README.md'));
    writeJson(join(common, 'package.json'), manifest(this.#source));
    this.#common = common;
    return common;
  }
}

/** The program uses `imports` to locate itself when it starts the nodes of a cluster. */
function manifest({ commit }: Source): Record<string, unknown> {
  const { name, version, description, license, type, imports, engines } = readJson(join(root, 'package.json'));
  return { name, version, commit, private: true, description, license, type, imports, engines };
}

function copy(from: string, to: string): void {
  mkdirSync(dirname(to), { recursive: true });
  cpSync(from, to);
}
