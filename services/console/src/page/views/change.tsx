import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Applied, ChangeInputs, ChangeKind, Preview } from '../../api-types.ts';
import { post, RejectedError } from '../api.ts';
import { numberText, plural } from '../format.ts';
import { navigate } from '../router.ts';
import { ActionForm, DialogButton, type DialogButtonProps, Loaded, Notice, Table, Text } from '../ui/index.ts';

interface ChangeProps<Kind extends ChangeKind> extends DialogButtonProps {
  readonly kind: Kind;
  /** Reads the fields, which are the children. A change without fields begins with its preview. */
  readonly input: (form: FormData) => ChangeInputs[Kind];
  /** The page to open after the change. */
  readonly next?: string;
}

/** The button and the dialog of every change: fields, then the broker's preview, then the confirmation. */
export function Change<Kind extends ChangeKind>(props: ChangeProps<Kind>): VNode {
  return (
    <DialogButton {...props}>
      <Steps {...props} />
    </DialogButton>
  );
}

function Steps<Kind extends ChangeKind>({ kind, input, next, children }: ChangeProps<Kind>): VNode {
  const [planned, setPlanned] = useState<{
    readonly form: FormData;
    readonly preview: Preview;
    readonly isRenewed: boolean;
  }>();
  const [error, setError] = useState<Error>();
  const element = useRef<HTMLDivElement>(null);
  const plan = async (form: FormData, isRenewed = false): Promise<undefined> => {
    setPlanned({ form, isRenewed, preview: await post<Preview>(`changes/${kind}`, input(form)) });
  };
  const apply = async ({ id, confirmation }: Preview, form: FormData): Promise<string | undefined> => {
    try {
      const { message } = await post<Applied>('apply', { id, confirmation: confirmation ?? undefined });
      if (next !== undefined && element.current !== null) navigate(next);
      return message;
    } catch (failure) {
      if (failure instanceof RejectedError && failure.status === 409 && element.current !== null)
        return plan(form, true);
      throw failure;
    }
  };
  useLayoutEffect(() => {
    if (!children) plan(new FormData()).catch(setError);
  }, []);
  useLayoutEffect(() => {
    // The focus never moves to Apply, so that a repeated Enter key cannot skip the preview.
    const field = element.current?.querySelector<HTMLElement>(':is(input, select):not([hidden], [hidden] *)');
    (field ?? element.current)?.focus();
  }, [planned]);
  return (
    <div ref={element} tabIndex={-1}>
      {children && (
        <div hidden={planned !== undefined}>
          <ActionForm submit="Preview" run={plan}>
            {children}
          </ActionForm>
        </div>
      )}
      {(planned || !children) && (
        <Loaded from={{ data: planned, error }}>
          {({ preview, form, isRenewed }) => (
            <ActionForm
              key={preview.id}
              submit="Apply"
              confirmation={preview.confirmation}
              isDisabled={preview.id === null}
              run={() => apply(preview, form)}
              onBack={children ? () => setPlanned(undefined) : undefined}
            >
              {isRenewed && (
                <Notice tone="warning">The preview was out of date and was not applied. Review the new one.</Notice>
              )}
              <Effects {...preview} />
            </ActionForm>
          )}
        </Loaded>
      )}
    </div>
  );
}

function Effects({ summary, columns, rows, omittedRows, warnings }: Preview): VNode {
  const described = columns.map((title, i) => ({
    title,
    isNumber: i > 0 && rows.some((row) => typeof row[i] === 'number'),
    cell: ({ [i]: value }: Preview['rows'][number]) => (typeof value === 'number' && i > 0 ? numberText(value) : value),
  }));
  return (
    <>
      <p>
        <Text value={summary} />
      </p>
      {rows.length > 0 && <Table label="Effects" columns={described} rows={rows} />}
      {omittedRows > 0 && <p class="muted">The table omits {plural(omittedRows, 'further row')}.</p>}
      {warnings.map((warning) => (
        <Notice key={warning} tone="warning">
          {warning}
        </Notice>
      ))}
    </>
  );
}
