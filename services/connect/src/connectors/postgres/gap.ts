import { ConnectError } from '../../api/errors.ts';
import { repairCommand } from '../../api/repairs.ts';
import type { Warning } from '../../api/warnings.ts';
import type { Capture } from './capture.ts';

/** Changes are lost for good, so the task can continue only with a repair of all tables. */
export class GapError extends ConnectError {
  readonly warning: Warning;

  constructor({ slot, connector }: Capture, problem: string, { mustDropSlot = false } = {}) {
    const statements = mustDropSlot ? [`SELECT pg_drop_replication_slot('${slot}')`] : [];
    const commands = [...statements, repairCommand(connector)].map((text) => `\`${text}\``);
    super(`${problem}: to copy all tables again from this server, run ${commands.join(' and ')}`);
    this.warning = {
      id: 'gap',
      message: problem,
      steps: statements.map((text) => ({ kind: 'sql', text })),
      repair: [],
    };
  }
}
