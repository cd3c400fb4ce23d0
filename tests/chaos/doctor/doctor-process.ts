import { examine, type Subject } from '../../../services/cli/src/doctor/examine.ts';
import { serveRequests } from '../../harness/faults/agent.ts';

// Runs the checks of `naru doctor` at the clients' endpoint. A new process for each of them would take much longer.
serveRequests<{ readonly id: number; readonly subject: Subject }>(async ({ subject }) => {
  process.send?.(await examine(subject));
});
