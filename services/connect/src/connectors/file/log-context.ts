import type { SourceContext } from '../../api/connector.ts';
import type { SplitConfig } from './lines.ts';

interface LogConfig extends SplitConfig {
  readonly 'rotate.directory': string | undefined;
  readonly 'rotate.file.pattern': string | undefined;
  readonly 'rotate.wait.ms': number;
}

export type LogContext = Pick<SourceContext<LogConfig>, 'config' | 'log' | 'clock' | 'warnings' | 'errors'>;
