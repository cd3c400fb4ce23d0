import { play } from '../../../streams/golden-file.ts';
import { topologyNamed } from '../../../streams/topologies.ts';

/** Plays runs in the notation of the golden files. Observes the bytes of each topic, and the rows of the stores. */
export default function observe(runs: readonly (readonly string[])[]): Record<string, string> {
  const observed: Record<string, string> = {};
  for (const [heading = '', ...inputs] of runs) {
    const name = heading.replace('topology ', '');
    observed[`${name}: description`] ??= topologyNamed(name).describe();
    for (const variant of [name, `${name} cached`]) {
      let step = 0;
      const [, ...lines] = play([`topology ${variant}`, ...inputs], topologyNamed)
        .trimEnd()
        .split('\n');
      for (const line of lines) {
        const [topic, ...record] = line.split(' ');
        const key = `${variant}: ${topic} after ${inputs.join(' ')}`;
        if (topic === '>') step++;
        else observed[key] = `${observed[key] ?? ''}${step}: ${record.join(' ')}; `;
      }
    }
  }
  return observed;
}
