/** The observation for an input that a version rejects. The wording of errors is not compared. */
export const refused = 'refused';

/** Any other error than those for bad input is a fault, and is observed as such. */
export async function attempt<T>(work: () => T | Promise<T>): Promise<T | string> {
  try {
    return await work();
  } catch (error) {
    const { name } = error as Error;
    return name === 'DataError' || name === 'SchemaError' ? refused : `failed with ${name}`;
  }
}
