/** The components from which the views are built. */
export * from './chart.tsx';
export * from './dialog.tsx';
export * from './form.tsx';
export * from './icon.tsx';
export * from './layout.tsx';
export * from './status.tsx';
export * from './table.tsx';
export * from './text.tsx';
