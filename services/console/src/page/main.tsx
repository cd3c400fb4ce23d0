import { render } from 'preact';
import { startRouter } from './router.ts';
import { App } from './shell/app.tsx';
import { startTheme } from './theme.ts';

startTheme();
startRouter();
render(<App />, document.getElementById('console') as HTMLElement);
