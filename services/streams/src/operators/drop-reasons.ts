/** The reasons for which operators drop records, as they appear in the log. */
export const because = {
  nullKey: 'its key is null',
  nullValue: 'its value is null',
  nullForeignKey: 'its foreign key is null',
  nullGroup: 'the function of groupBy returned a null key or value',
  closedWindow: 'it is late, and its window has closed',
  expiredVersion: "it is late, and older than the table's historyRetention",
  olderVersion: 'the table has a later version of its row',
  staleResponse: 'it is the response for an earlier value of its row',
  noBranch: 'it matches no branch',
} as const;

/** The reason for a record that lacks its key or its value. */
export function nullPart({ key }: { readonly key: unknown }): string {
  return key === null ? because.nullKey : because.nullValue;
}
