/** S3 and compatible servers send some of these with status 400 or 403, or after the status 200 of a copy. */
const transientNames =
  /^(RequestTimeout|RequestTimeTooSkewed|TimeoutError|IncompleteBody|InternalError|SlowDown)|Throttl/;

/** Whether an error of the S3 library has a name after which the same request may succeed, whatever its status. */
export function isTransientS3Error({ name }: Error): boolean {
  return transientNames.test(name);
}
