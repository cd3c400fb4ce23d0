import type { VNode } from 'preact';
import type { Connector } from '../../api/applications.ts';
import { post, queryOf } from '../api.ts';
import { ActionForm, DialogButton, Field, Notice, Text, textIn } from '../ui/index.ts';

const stepTitles: Readonly<Record<string, string>> = { sql: 'Run in the database:', setting: 'Set', command: 'Run' };

/** The sources of databases can copy their tables again, and a sink passes the request to the source of its topics. */
export function canRepair({ plugin }: Connector): boolean {
  return /sql|jdbc|postgres/i.test(plugin);
}

export function Warnings({ of, mayChange }: { readonly of: Connector; readonly mayChange: boolean }): VNode {
  return (
    <>
      {of.warnings.map(({ id, message, steps, repair }) => (
        <Notice key={id} tone="warning">
          <Text value={message} />
          {steps.length > 0 && (
            <ol class="steps">
              {steps.map(({ kind, text }) => (
                <li key={text}>
                  {stepTitles[kind]}{' '}
                  {kind === 'manual' ? (
                    <Text value={text} />
                  ) : (
                    <code>
                      <Text value={text} />
                    </code>
                  )}
                </li>
              ))}
            </ol>
          )}
          {repair && mayChange && <CopyAgain name={of.name} tables={repair} />}{' '}
          {steps.length > 0 && mayChange && <Dismiss name={of.name} id={id} />}
        </Notice>
      ))}
    </>
  );
}

export function CopyAgain({ name, tables }: { readonly name: string; readonly tables?: readonly string[] }): VNode {
  const run = async (form: FormData): Promise<string> => {
    const lines = textIn(form, 'tables').split('\n');
    await post(`connector-repair${queryOf({ name })}`, { tables: lines.map((line) => line.trim()).filter(Boolean) });
    return 'The copy was requested.';
  };
  const what = tables === undefined ? 'tables' : tables.length === 0 ? 'all tables' : tables.join(', ');
  return (
    <DialogButton title={`Copy ${what} again`} label="Copy again">
      <ActionForm submit="Copy again" confirmation={name} run={run}>
        <p>
          The source writes all rows of these tables to their topics again. Sinks that mirror the tables delete the rows
          that the source does not have. Other tables continue.
        </p>
        <Field label="Tables" hint="One table or topic on each line. Leave it empty to copy all tables.">
          <textarea name="tables" rows={3} spellcheck={false} defaultValue={tables?.join('\n') ?? ''} />
        </Field>
      </ActionForm>
    </DialogButton>
  );
}

function Dismiss({ name, id }: { readonly name: string; readonly id: string }): VNode {
  const run = async (): Promise<string> => {
    await post(`connector-dismiss${queryOf({ name, id })}`, {});
    return 'The warning was dismissed.';
  };
  return (
    <DialogButton title="Dismiss warning" label="Dismiss">
      <ActionForm submit="Dismiss" run={run}>
        <p>This repairs nothing. The warning stays hidden until its text changes.</p>
      </ActionForm>
    </DialogButton>
  );
}
