/** Lets processes run for only the last tenth of each period, as a CPU limit does, until the result is disposed of. */
export function starve(send: (signal: 'SIGSTOP' | 'SIGCONT') => void, periodMs = 500): Disposable {
  let timer: NodeJS.Timeout;
  const enter = (isStopped: boolean): void => {
    send(isStopped ? 'SIGSTOP' : 'SIGCONT');
    timer = setTimeout(enter, periodMs * (isStopped ? 0.9 : 0.1), !isStopped);
  };
  enter(true);
  return {
    [Symbol.dispose]: () => {
      clearTimeout(timer);
      send('SIGCONT');
    },
  };
}
