import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { type ChangeInputs, type Quota, type QuotaEntity, type QuotaName, quotaNames } from '../../api-types.ts';
import { plural, rateText } from '../format.ts';
import {
  Card,
  type Column,
  Field,
  Loaded,
  numbersIn,
  Options,
  Page,
  Search,
  Table,
  textIn,
  useMatch,
  userIn,
} from '../ui/index.ts';
import { useApi, useMay } from '../use-api.ts';
import { Change } from './change.tsx';

const kinds: Readonly<Record<QuotaName, readonly [title: string, unit: string, format: (value: number) => string]>> = {
  producer_byte_rate: ['Produce', 'Bytes per second', rateText],
  consumer_byte_rate: ['Consume', 'Bytes per second', rateText],
  request_percentage: ['Request time', 'Percent of one thread', (value) => `${value} %`],
  controller_mutation_rate: ['Partition changes', 'Per second', (value) => `${value}/s`],
  connection_creation_rate: ['New connections', 'Per second', (value) => `${value}/s`],
};

const partTitles = { user: 'User', clientId: 'Client id', ip: 'Address' } as const;
const parts = Object.keys(partTitles) as (keyof QuotaEntity)[];

/** A page hides the white space around a name. */
function shown(name: string | null | undefined): string {
  return name && name !== name.trim() ? JSON.stringify(name) : (name ?? '(default)');
}

function nameOf({ entity }: Quota): string {
  return parts
    .filter((part) => entity[part] !== undefined)
    .map((part) => `${partTitles[part]} ${shown(entity[part])}`)
    .join(', ');
}

const columns: readonly Column<Quota>[] = [
  { title: 'Applies to', sort: nameOf, cell: nameOf },
  ...quotaNames.map((name) => ({
    title: kinds[name][0],
    hint: name,
    isNumber: true,
    cell: ({ limits }: Quota) => limits[name] !== undefined && kinds[name][2](limits[name]),
  })),
];

const changes: Column<Quota> = {
  title: '',
  cell: (quota) => {
    const { entity, limits } = quota;
    // An empty or absent field removes its limit.
    const removals = Object.fromEntries(Object.keys(limits).map((name) => [name, null]));
    const input = (form: FormData): ChangeInputs['set-quota'] => ({
      entity,
      limits: { ...removals, ...numbersIn(form, ...quotaNames) },
    });
    return (
      <>
        <Change kind="set-quota" title={`Edit quota: ${nameOf(quota)}`} label="Edit" input={input}>
          <LimitFields isAddress={entity.ip !== undefined} limits={limits} />
        </Change>
        <Change kind="set-quota" title={`Remove quota: ${nameOf(quota)}`} label="Remove" look="danger" input={input} />
      </>
    );
  },
};

export function Quotas(): VNode {
  const quotas = useApi<readonly Quota[]>('quotas');
  const mayAlter = useMay()('alter-configs');
  const matches = useMatch();
  const rows = quotas.data?.filter((quota) => matches(nameOf(quota))) ?? [];
  return (
    <Page
      title="Quotas"
      actions={
        mayAlter && (
          <Change kind="set-quota" title="Add quota" look="primary" input={quotaIn}>
            <QuotaFields />
          </Change>
        )
      }
    >
      <div class="toolbar">
        <Search label="Search quotas" />
        <output>{quotas.data && plural(rows.length, 'quota')}</output>
      </div>
      <Card>
        <Loaded from={quotas}>
          {() => (
            <Table
              label="Quotas"
              columns={[...columns, mayAlter && changes]}
              rows={rows}
              rowKey={({ entity }) => JSON.stringify(entity)}
              empty="There are no quotas to show."
            />
          )}
        </Loaded>
      </Card>
      <p class="muted">Each broker applies a quota separately.</p>
    </Page>
  );
}

function QuotaFields(): VNode {
  const [scope, setScope] = useState('user');
  return (
    <>
      <div class="fields">
        <Field label="Applies to">
          <select onChange={(event) => setScope(event.currentTarget.value)}>
            <Options
              of={{
                user: 'a user',
                clientId: 'a client id',
                'user clientId': 'a client id of a user',
                ip: 'an address',
              }}
            />
          </select>
        </Field>
        {parts
          .filter((part) => scope.includes(part))
          .map((part) => (
            <Field key={part} label={partTitles[part]} hint="Leave empty to set the default.">
              <input name={part} autocapitalize="off" />
            </Field>
          ))}
      </div>
      <LimitFields isAddress={scope === 'ip'} limits={{}} />
    </>
  );
}

function LimitFields({ isAddress, limits }: Pick<Quota, 'limits'> & { readonly isAddress: boolean }): VNode {
  const names = quotaNames.filter((name) => (name === 'connection_creation_rate') === isAddress);
  return (
    <div class="fields">
      {names.map((name) => (
        <Field key={name} label={kinds[name][0]} hint={kinds[name][1]}>
          <input name={name} type="number" min={0} step="any" placeholder="not set" defaultValue={limits[name] ?? ''} />
        </Field>
      ))}
    </div>
  );
}

function quotaIn(form: FormData): ChangeInputs['set-quota'] {
  const entity = parts
    .filter((part) => form.has(part))
    .map((part) => {
      // Only an empty field selects the default, which applies to everyone.
      const name = part === 'user' ? userIn(form, part) : textIn(form, part).trim();
      return [part, textIn(form, part) === '' ? null : name];
    });
  return { entity: Object.fromEntries(entity), limits: numbersIn(form, ...quotaNames) };
}
