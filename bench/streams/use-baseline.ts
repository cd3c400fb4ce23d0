/** Preloaded into result-delay.ts, so that the same application imports the Streams of another checkout. */
import { registerHooks } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

const checkout = new URL(import.meta.url).searchParams.get('checkout') as string;
const parentURL = pathToFileURL(join(checkout, 'package.json')).href;

registerHooks({
  resolve: (specifier, context, next) =>
    next(specifier, specifier === '@naru/streams' ? { ...context, parentURL } : context),
});
