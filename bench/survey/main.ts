// `--only survey`: times everything that users call, and prints the worst rows first.
import { SeededRandom } from '../../packages/runtime/src/simulated/seeded-random.ts';
import type { Figure } from '../report.ts';
import { surveyAdmin } from './admin.ts';
import { surveyGrpc, surveyKafkaProtocol } from './apis.ts';
import { surveyCommands } from './commands.ts';
import { surveyConnectors } from './connectors.ts';
import { surveyJavaClient } from './java-client.ts';
import { rank, rowOf } from './ranking.ts';
import { surveyStreams } from './streams.ts';
import type { SurveyPart, Timing } from './timing.ts';

/** bench/README.md describes these flags. */
interface Flags {
  readonly cases?: string | undefined;
  readonly seed?: string | undefined;
  readonly scale: number;
  readonly withKafka: boolean;
}

const parts: Readonly<Record<string, SurveyPart>> = {
  kafka: surveyKafkaProtocol,
  grpc: surveyGrpc,
  java: surveyJavaClient,
  admin: surveyAdmin,
  commands: surveyCommands,
  connectors: surveyConnectors,
  streams: surveyStreams,
};

const causesOf = (error: unknown): string =>
  error instanceof Error && error.cause ? `${error.message}: ${causesOf(error.cause)}` : String(error);

export async function benchSurvey({ cases, seed = '1', scale, withKafka }: Flags): Promise<Figure[]> {
  const selection = cases?.split(',').map((one) => one.split('/') as [string, string?]);
  const unknown = selection?.find(([part]) => !Object.hasOwn(parts, part));
  if (unknown) throw new Error(`the survey has no part '${unknown[0]}'; available: ${Object.keys(parts).join(', ')}`);
  const timings = new Map<string, Timing[]>();
  for (const [name, part] of Object.entries(parts)) {
    const prefixes = selection?.filter(([part]) => part === name).map(([, prefix = '']) => prefix) ?? [''];
    if (prefixes.length === 0) continue;
    const isSelected = (operation: string): boolean => prefixes.some((prefix) => operation.startsWith(prefix));
    const random = new SeededRandom(`${seed} ${name}`);
    const failed = (error: unknown): void => {
      console.error(`${name} failed: ${causesOf(error)}`);
      process.exitCode = 1;
    };
    timings.set(name, []);
    try {
      for await (const result of part({ isSelected, withKafka, scale, random: () => random.nextFloat() })) {
        if (result instanceof Error) failed(result);
        else {
          timings.get(name)?.push(result);
          console.error(`${name}/${rowOf(result)}`);
        }
      }
    } catch (error) {
      failed(error);
    }
  }
  if (timings.values().every(({ length }) => length === 0)) throw new Error('no operation was timed; check --cases');
  return rank(timings);
}
