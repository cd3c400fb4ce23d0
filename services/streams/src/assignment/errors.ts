import { identifyErrors } from '@naru/runtime';

/** Another instance has stopped the whole application after an error. */
export class ApplicationStoppedError extends Error {
  override readonly name = 'ApplicationStoppedError';

  constructor() {
    super('another instance has stopped the application: see its log for the cause');
  }
}

identifyErrors('streams', { ApplicationStoppedError });
