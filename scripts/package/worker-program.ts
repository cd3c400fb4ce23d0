import { join } from 'node:path';
import { type InputOptions, type Plugin, rolldown } from 'rolldown';
import { root } from './manifest.ts';

const locator = join(root, 'services/broker/src/log/worker-program.ts');
const entry = join(root, 'services/broker/src/worker-main.ts');

/**
 * Adds the program of the broker's worker threads to every bundle that contains the broker. It is a single file that
 * shares no chunk with the bundle, so that a thread loads only the tasks.
 */
export function workerProgram(options: Pick<InputOptions, 'external' | 'transform'>): Plugin {
  return {
    name: 'worker-program',
    async load(id) {
      if (id !== locator) return undefined;
      const file = this.emitFile({ type: 'asset', fileName: 'broker-worker.mjs', source: await bundled(options) });
      return `export const workerProgram = () => new URL(import.meta.ROLLUP_FILE_URL_${file});\n`;
    },
  };
}

async function bundled(options: InputOptions): Promise<string> {
  const bundle = await rolldown({
    ...options,
    input: entry,
    platform: 'node',
    treeshake: { moduleSideEffects: false },
  });
  try {
    const { output } = await bundle.generate({ format: 'es', keepNames: true, codeSplitting: false });
    return output[0].code;
  } finally {
    await bundle.close();
  }
}
