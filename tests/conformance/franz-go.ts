import { join } from 'node:path';
import { goProgram } from '../harness/installed.ts';
import { run } from '../harness/processes.ts';
import type { Suite } from './suite.ts';

const version = 'v1.22.3';
export const franzGoPackage = `github.com/twmb/franz-go/pkg/kgo@${version}`;

/** Tools that are built on franz-go name a release only if the broker advertises every API of that release. */
export const franzGoRelease: Suite = {
  name: 'franz-go',
  run: async ({ servers }, list) => {
    const source = join(import.meta.dirname, 'drivers', 'franz-go-release', 'main.go');
    const program = await goProgram('franz-go-release', source, [franzGoPackage]);
    const { status, stdout, stderr } = await run(program, [servers]);
    const [release, ...failures] = stdout.trim().split('\n');
    list.verdict('the broker is recognized as Kafka 4.4', release === 'v4.4', `${release} ${stderr}`);
    list.verdict('rejections can be decoded', status === 0 && failures.length === 0, failures.join('; '));
    return version;
  },
};
