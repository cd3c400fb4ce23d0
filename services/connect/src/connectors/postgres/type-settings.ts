import type { PluginSettings } from '../../api/plugin.ts';
import { lossSetting } from '../../data/loss.ts';

export const typeSettings = {
  'money.fraction.digits': {
    type: 'int',
    min: 0,
    max: 10,
    doc: "The scale of `money` in events. The default is that of the database's `lc_monetary`.",
  },
  'types.as.text': {
    type: 'list',
    default: [],
    doc: "Types that are captured as PostgreSQL's text, by their names in `pg_type`, such as `numeric,_int4`.",
  },
  ...lossSetting,
} as const satisfies PluginSettings;
