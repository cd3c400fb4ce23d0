/** An operator's request was refused or could not be completed. The message gives the cause and the fix. */
export class AdministrationError extends Error {
  override readonly name = 'AdministrationError';
}
