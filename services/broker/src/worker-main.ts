/** The entry file of the broker's worker threads. Each thread loads its imports anew, so they are kept small. */
import { withTemporaryContent } from '@naru/record';
import { serveTasks } from '@naru/runtime/serve-tasks';
import { digestTask } from './backup/digest-task.ts';
import { matchTopicsTask } from './groups/coordinator/match-topics-task.ts';
import { filterBatchesTask, mapKeysTask } from './log/compaction/cleaning-tasks.ts';
import { recompressTask } from './requests/produce/recompress-task.ts';
import { checkBatchTask } from './requests/produce/record-check.ts';
import { copyLettersTask } from './shares/dead-letters/letter-format.ts';
import { readExcerptTask } from './shares/excerpts/read-excerpt.ts';
import { readKeysTask } from './shares/keys/read-keys.ts';

const tasks = [
  mapKeysTask,
  filterBatchesTask,
  checkBatchTask,
  recompressTask,
  copyLettersTask,
  readKeysTask,
  readExcerptTask,
  digestTask,
  matchTopicsTask,
];

serveTasks(tasks, withTemporaryContent);
