import { join } from 'node:path';
import { type Plugin, rolldown } from 'rolldown';
import { readPageFiles } from '../../services/console/src/page-files.ts';
import { root } from './manifest.ts';

const source = join(root, 'services/console/src/page-files.ts');
const script = 'main.ts';

/**
 * Embeds the console's page in the bundle, with all its modules combined into one. In the repository, the broker reads
 * the modules and strips their types. A release does not contain these files, and Node 20 cannot strip types.
 */
export function consolePage(): Plugin {
  return {
    name: 'console-page',
    load: async (id) => {
      if (id !== source) return undefined;
      const documents = [...readPageFiles()].filter(([name]) => !name.endsWith('.ts'));
      const files = JSON.stringify([...documents, [script, await bundledScript()]]);
      return `const files = new Map(${files});\nexport const readPageFiles = (): ReadonlyMap<string, string> => files;\n`;
    },
  };
}

async function bundledScript(): Promise<string> {
  const bundle = await rolldown({ input: join(root, 'services/console/src/page', script), platform: 'browser' });
  try {
    const { output } = await bundle.generate({ format: 'es', minify: true });
    return output[0].code;
  } finally {
    await bundle.close();
  }
}
