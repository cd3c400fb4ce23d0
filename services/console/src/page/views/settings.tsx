import type { VNode } from 'preact';
import type { Setting } from '../../api-types.ts';
import { bytesText, durationText } from '../format.ts';
import { Card, type Column, Field, Loaded, Name, Search, Table, textIn, useMatch } from '../ui/index.ts';
import { useApi } from '../use-api.ts';
import { Change } from './change.tsx';

const sources: Readonly<Record<string, string>> = {
  'dynamic-topic': 'Topic override',
  'dynamic-broker': 'Dynamic broker setting',
  'dynamic-default-broker': 'Dynamic cluster-wide default',
  'static-broker': 'Broker properties file',
};

interface SettingsProps {
  readonly path: string;
  /** The topic, if the user may change its settings. */
  readonly editable?: string | false;
}

/** Shows settings, with the overridden ones first. */
export function Settings({ path, editable = false }: SettingsProps): VNode {
  const settings = useApi<readonly Setting[]>(path);
  const matches = useMatch();
  const columns: (Column<Setting> | false)[] = [
    {
      title: 'Setting',
      sort: ({ name }) => name,
      cell: ({ name, documentation }) => (
        <>
          <span class="mono">
            <Name value={name} />
          </span>
          <small class="below">{documentation}</small>
        </>
      ),
    },
    { title: 'Value', cell: (setting) => <Value {...setting} /> },
    editable !== false && { title: '', cell: (setting) => <Edit topic={editable} {...setting} /> },
  ];
  const found = settings.data?.filter(({ name, value }) => matches(name, value)) ?? [];
  return (
    <div class="stack settings">
      <div class="toolbar">
        <Search label="Search settings" />
      </div>
      <Loaded from={settings}>
        {() =>
          ['Changed', 'Default'].map((kind) => (
            <Card key={kind} title={`${kind} settings`}>
              <Table
                label={`${kind} settings`}
                columns={columns}
                rowKey={({ name }) => name}
                rows={found.filter(({ isDefault }) => isDefault === (kind === 'Default'))}
              />
            </Card>
          ))
        }
      </Loaded>
    </div>
  );
}

function Value({ name, value, source, isDefault, inherited }: Setting): VNode {
  const format = name.endsWith('.ms') ? durationText : name.endsWith('.bytes') ? bytesText : undefined;
  const amount = Number(value);
  return (
    <>
      {value ? (
        <span class="mono">
          <Name value={value} />
        </span>
      ) : (
        <small>{value === null ? 'hidden or not set' : 'empty'}</small>
      )}{' '}
      {format && amount >= 10_000 && (
        <small>({amount >= Number.MAX_SAFE_INTEGER ? 'unlimited' : format(amount)})</small>
      )}
      {!isDefault && (
        <small class="below">
          {sources[source] ?? source}
          {inherited && (
            <>
              ; the default is <Name value={inherited} />
            </>
          )}
        </small>
      )}
    </>
  );
}

function Edit({ topic, name, value, source, documentation }: Setting & { readonly topic: string }): VNode {
  return (
    <>
      {source === 'dynamic-topic' && (
        <Change
          kind="alter-topic"
          title={`Reset ${name}`}
          label="Reset"
          input={() => ({ topic, settings: { [name]: null } })}
        />
      )}
      <Change
        kind="alter-topic"
        title={`Edit ${name}`}
        label="Edit"
        input={(form) => ({ topic, settings: { [name]: textIn(form, 'value').trim() } })}
      >
        <Field label="Value" hint={documentation}>
          <input name="value" class="mono" defaultValue={value ?? ''} />
        </Field>
      </Change>
    </>
  );
}
