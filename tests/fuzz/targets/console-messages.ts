import { HttpError } from '@naru/http';
import { keyFormats } from '../../../services/console/src/api/records.ts';
import { assignedTasks, parseReport } from '../../../services/console/src/applications/thread-report.ts';
import { decode } from '../../../services/console/src/formats/decode.ts';
import { contentOf } from '../../../services/console/src/records/content.ts';
import { parseFieldFilter } from '../../../services/console/src/records/field-filter.ts';
import { decoded, type FuzzTarget, textSeeds } from '../target.ts';

/** What the console decodes: keys in every format, field filters, and the reports of Streams threads. */
export const target: FuzzTarget = {
  seeds: [
    ...['089601120268691a020801', '6b0000019b76daa800', '00000000000000b8'].map((hex) => Buffer.from(hex, 'hex')),
    ...textSeeds(
      'not (a[0].b >= 1.5 or key contains "x") and headers.h exists',
      '{"process":"p","subtopologies":[{"id":"0","inputs":["t"]}],"tasks":[{"id":"0_0","restored":1,"total":2}]}',
    ),
  ],
  bytesMax: 2_048,
  check: (input) => {
    const views = keyFormats.map((format) => contentOf(input, decode(input, format, true), format, 512).decoded);
    for (const view of views) if (view?.json !== undefined && !view.isCut) JSON.parse(view.json);
    parseReport(input.toString());
    assignedTasks(input);
    const filter = decoded(() => parseFieldFilter(input.toString()), HttpError);
    filter?.(() => ({ a: [{ b: 2 }, null], h: 'x' }));
    return filter !== undefined || views.some((view) => view !== undefined);
  },
};
