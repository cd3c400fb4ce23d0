import assert from 'node:assert';
import { ConfigState } from '../../../services/connect/src/storage/config-state.ts';
import { StatusState } from '../../../services/connect/src/storage/status-state.ts';
import { decoded, type FuzzTarget, textSeeds } from '../target.ts';

/** The entries of Connect's config and status topics, with a key and a value on each line. */
export const target: FuzzTarget = {
  seeds: textSeeds(
    'connector-a {"properties":{"name":"a"}}\ntask-a-0 {"properties":{"k":"v"}}\ncommit-a {"tasks":1}',
    'target-state-a {"state":"PAUSED","state.v2":"STOPPED"}\ntasks-fencing-a {"task-count":2}\nconnector-a null',
    'status-task-a-0 {"state":"RUNNING","worker_id":"w:1"}\nstatus-topic-t:connector-a {}',
  ),
  check: (input) => {
    const [config, status] = [new ConfigState(), new StatusState()];
    let isValid = true;
    for (const [offset, line] of input.toString().split('\n').entries()) {
      const [key = '', value = ''] = line.split(' ');
      // Only parsed values reach the states. Thousands of syntax errors would measure this loop instead of them.
      const parsed: unknown = decoded(() => JSON.parse(value), SyntaxError);
      isValid &&= parsed !== undefined;
      if (parsed === undefined) break;
      try {
        (key.startsWith('status') ? status : config).apply(key, parsed, offset);
      } catch (error) {
        if (!(error instanceof TypeError || error instanceof SyntaxError)) throw error;
        isValid = false;
      }
    }
    for (const [name, properties] of config.connectors) {
      const { configs, version } = config.tasksOf(name);
      assert.ok(version <= config.tasksVersion);
      assert.ok([properties, ...configs].flatMap(Object.values).every((text) => typeof text === 'string'));
    }
    return isValid;
  },
};
