import { createHash } from 'node:crypto';
import { writeProject } from './project.ts';
import { run } from './run.ts';
import type { Source } from './source.ts';
import { runtimeVersion, type Target } from './target.ts';

interface Component {
  readonly 'bom-ref': string;
  readonly type: string;
  readonly name: string;
  readonly version: string;
  readonly licenses?: readonly { readonly license?: { readonly id?: string } }[];
  readonly [field: string]: unknown;
}

/** A CycloneDX document. */
export interface BillOfMaterials {
  readonly metadata: { readonly component: Component; readonly [field: string]: unknown };
  readonly components: readonly Component[];
  readonly [field: string]: unknown;
}

/**
 * Every package in the release, with its version, licence and hash, as npm lists them. The same source gives the same
 * document: the time is the commit's, and the serial number comes from the content. `directory` is for temporary files.
 */
export function billOfMaterials(directory: string, target: Target, source: Source): BillOfMaterials {
  writeProject(directory, target.processors);
  const args = ['sbom', '--sbom-format=cyclonedx', '--sbom-type=application', '--package-lock-only'];
  const document = JSON.parse(run('npm', args, directory)) as BillOfMaterials;
  const { metadata, components } = document;
  const described = {
    ...document,
    metadata: {
      ...metadata,
      timestamp: source.time.toISOString(),
      component: { ...metadata.component, name: 'naru', properties: [{ name: 'commit', value: source.commit }] },
    },
    components: target.hasRuntime ? [...components, node()] : components,
  };
  return { ...described, serialNumber: serialNumber(JSON.stringify({ ...described, serialNumber: '' })) };
}

function node(): Component {
  const version = runtimeVersion;
  return {
    'bom-ref': `node@${version}`,
    type: 'platform',
    name: 'node',
    version,
    purl: `pkg:generic/node@${version}`,
    licenses: [{ license: { id: 'MIT' } }],
  };
}

function serialNumber(content: string): string {
  const digits = createHash('sha256').update(content).digest('hex');
  const variant = ((Number.parseInt(digits.slice(16, 17), 16) & 3) | 8).toString(16);
  return `urn:uuid:${[digits.slice(0, 8), digits.slice(8, 12), `4${digits.slice(13, 16)}`, variant + digits.slice(17, 20), digits.slice(20, 32)].join('-')}`;
}
