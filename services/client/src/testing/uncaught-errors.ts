/** Receives the errors that would end the process, in place of the test runner, until it is disposed. */
export function onUncaught(listener: (error: unknown, promise?: object) => void): Disposable {
  const emitter: NodeJS.EventEmitter = process;
  const restores = ['uncaughtException', 'unhandledRejection'].map((event) => {
    const former = emitter.listeners(event) as (() => void)[];
    emitter.removeAllListeners(event).on(event, listener);
    return (): void => {
      emitter.off(event, listener);
      for (const each of former) emitter.on(event, each);
    };
  });
  return {
    [Symbol.dispose]: () => {
      for (const restore of restores) restore();
    },
  };
}
